internal import ClientProtocol
internal import Determinism

/// What the API accepts and holds at most; etcd's own figures where it has one.
enum Limits {
  /// Longest message of a client: etcd's 1.5 MiB for a request, and 512 KiB around it.
  static let messageBytes = 2 << 20
  /// Longest command: the largest value, in a transaction that compares, puts and reads the longest
  /// key, as Kubernetes writes.
  static let requestBytes = SizeLimits.valueBytes + 4 * SizeLimits.keyBytes
  /// Comparisons, and steps of a branch; a nested transaction has what the outer one leaves.
  static let transactionSteps = SizeLimits.transactionOperations
  /// Comparisons and steps at all levels together: what a log entry can hold.
  static let commandSteps = 1024
  /// A request together with the values that `ignore_value` keeps: as large as a body of /v1.
  static let resolvedRequestBytes = 4 << 20
  /// A kept value up to this size is guarded by its content, so that clients that keep the same
  /// value do not conflict. A longer one would double the log entry, and is guarded by revision.
  static let comparedValueBytes = 16 << 10
  /// Attempts of a transaction whose guards fail. Each conflict means that another client's write
  /// succeeded, so this many competing clients all get through.
  static let writeAttempts = 32
  /// Attempts of a read of the latest revision that a compaction overtakes between two pages.
  static let readAttempts = 3
  /// Longest response to a range: what gRPC clients can receive, less room for the header.
  static let responseBytes = Int(Int32.max) - 1024
  /// What one transaction may read beside the store's result. Its ranges may overlap, so the size
  /// of the store is no bound. Enough for `transactionSteps` values of the largest size.
  static let transactionResponseBytes = 256 << 20
  /// Bytes of a key in a response beside name and value, at most: four numbers, lengths and tags.
  static let itemOverhead = 64
  /// Transactions inside one another: what the log's form takes, less one in which the others stand
  /// when a put keeps a value.
  static let nesting = 7
  /// For one call to the node when the client has no deadline, as in etcd; and at most.
  static let timeout = TimeSpan.seconds(7)
  static let timeoutMost = TimeSpan.seconds(60)
  /// Requests to create a watch that wait behind an earlier one of their stream.
  static let queuedWatches = 100_000
  /// Streams of one connection. Kubernetes has hundreds, a proxy in front of it thousands.
  static let streams = 10_000
  /// Calls of all clients that wait for the node.
  static let inFlight = 5000
  /// Bytes of answers that a client has not taken; with more it gets no further ones.
  static let unsentBytes = 64 << 20
  /// What a message that waits to be sent takes beside its bytes.
  static let unsentOverhead = 512
  /// Bytes of requests that are not whole yet, of all clients.
  static let unfinishedBytes = 128 << 20
  /// Bytes that a client may send ahead, on one stream and on all: a whole message must fit.
  static let streamWindow = 4 << 20
  static let connectionWindow = 16 << 20
  /// Frames of the connection itself in half a minute. grpc-go sends a ping with nearly every
  /// message that it gets, to measure the network.
  static let controlFrames = 100_000
  static let resets = 100_000
  /// A response to a watch that permits it is split behind so many bytes.
  static let fragmentBytes = 2 << 20
  /// How often a watch hears of its progress, in milliseconds: as Kubernetes asks of etcd.
  static let progress: UInt32 = 5000
  /// Longest time of a lease, in seconds.
  static let leaseSeconds: Int64 = 9_000_000_000
  /// A lease that the lock and election services make by themselves, in seconds.
  static let sessionSeconds: UInt64 = 60
  /// After so long a client that relies on a leader looks for another node: some elections would
  /// have had time.
  static let secondsWithoutLeader = 3
  /// A client of whom nothing is heard is asked for a sign of life, and then given up.
  static let secondsUntilPing = 30
  static let secondsUntilGone = 50
  /// Whose API this is: clients choose what they use by it. Digits and dots only.
  static let version = "3.6.13"
  static let clusterVersion = "3.6.0"
}
