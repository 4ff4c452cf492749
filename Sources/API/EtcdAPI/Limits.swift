internal import ClientProtocol
internal import Determinism

/// What the API accepts and holds at most; etcd's own figures where it has one.
enum Limits {
  /// Longest message of a client by default:
  /// etcd's 1.5 MiB for a request, and 512 KiB around it.
  static let messageBytes = 2 << 20
  /// Longest command by default: the largest value,
  /// in a transaction that compares, puts and reads the longest
  /// key, as Kubernetes writes.
  static let requestBytes = SizeLimits.valueBytes + 4 * SizeLimits.keyBytes
  static let configuredRequestBytes = 1 << 10...8 << 20
  /// Comparisons, and steps of a branch; a nested transaction has what the outer one leaves.
  static let transactionSteps = SizeLimits.transactionOperations
  /// Comparisons and steps at all levels together: what a log entry can hold.
  static let commandSteps = 1024
  /// A request together with the values that `ignore_value` keeps: as large as a body of /v1, or
  /// as the configured request size.
  static let resolvedRequestBytes = 4 << 20
  /// A kept value up to this size is guarded by its content, so that clients that keep the same
  /// value do not conflict. A longer one would double the log entry, and is guarded by revision.
  static let comparedValueBytes = 16 << 10
  /// Attempts of a transaction whose guards fail. Each conflict means that another client's write
  /// succeeded, so this many competing clients all get through.
  static let writeAttempts = 32
  /// Attempts of a read-only transaction whose revision is compacted before its ranges are read.
  static let readAttempts = 3
  /// Longest response to a range: what gRPC clients can receive, less room for the header.
  static let responseBytes = Int(Int32.max) - 1024
  /// What one transaction may read beside the store's result. Its ranges may overlap, so the size
  /// of the store is no bound. Enough for `transactionSteps` values of the largest size.
  static let transactionResponseBytes = 256 << 20
  /// A response with stored keys up to this size is encoded at once, without reserving memory.
  static let smallResponseBytes = 32 << 10
  /// A longer response is encoded and sent in chunks of this size, one at a time for each stream.
  static let chunkBytes = 256 << 10
  /// Bytes of chunks, of all streams together, before the event loop turns to its other work.
  static let chunkBytesAtOnce = 1 << 20
  /// Memory that large responses may reserve, on one connection and on all. Others wait.
  static let connectionResponseBytes = 32 << 20
  static let nodeResponseBytes = 256 << 20
  /// The same for JSON documents, which are built whole.
  static let nodeDocumentBytes = 256 << 20
  /// A client that takes nothing of a large response for so long loses it.
  static let secondsUntilStalled = 60
  /// Events that clients have not received, on one watch stream and on all. Other watches wait, and
  /// read history later.
  static let streamEventBytes = 16 << 20
  static let nodeEventBytes = 256 << 20
  /// What each stream may have beside these.
  static let streamEventAllowance = 128 << 10
  /// A response up to this size is not counted: each watch has at most one.
  static let smallEventBytes = 2 << 10
  /// What a watch that has fallen behind may be sent next: one page of the store.
  static let eventPageBytes = 4 << 20
  /// A stream whose client has received nothing for 20 to 30 s is reset if others wait for memory.
  static let eventCheckInterval = TimeSpan.seconds(10)
  static let eventChecksUntilStalled = 3
  /// Keys and values in one message of `RangeStream`; clients accept 4 MiB by default.
  static let rangeStreamBytes = 1 << 20
  /// Ranges of one request that are read on the event loop, if each of them is short.
  static let rangesAtOnce = 16
  /// A sorted range with a limit holds twice that many keys between two sorts, and at least this.
  static let sortedAtOnce: Int64 = 1024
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
  /// Calls of all clients that wait for the node; with more, a JSON call is rejected.
  static let inFlight = 5000
  /// Request bytes of all gRPC calls in progress, half of what a leader keeps uncommitted. Each
  /// counts at least `callBytes`, which admits 4,096. Others wait.
  static let runningBytes = 32 << 20
  static let callBytes = 8 << 10
  /// With so many bytes of waiting requests, a connection's flow-control window stays closed.
  static let waitingBytes = 1 << 20
  /// With so many bytes of responses that its client has not taken, a connection's calls wait; the
  /// lower limit applies while all connections together exceed `nodeUnsentBytes`.
  static let unsentBytes = 16 << 20
  static let scarceUnsentBytes = 256 << 10
  static let nodeUnsentBytes = 256 << 20
  /// Responses that the client of one stream has not taken; with more, its next request fails.
  static let streamUnsentBytes = 64 << 20
  /// What a message that waits to be sent takes beside its bytes.
  static let unsentOverhead = 512
  /// Bytes of requests that are not whole yet, of all clients.
  static let unfinishedBytes = 128 << 20
  /// Bytes that a client may send ahead, on one stream and on all: a whole message must fit.
  static let streamWindow = 4 << 20
  static let connectionWindow = 16 << 20
  /// grpc-go sends a ping with nearly every message that it receives, to measure the network. So
  /// each call and each message allows one, and each second so many more; at most `savedPings`.
  static let pingsPerSecond = 100
  static let savedPings = 2 * streams
  /// Headers and other frames without flow control that may wait for the socket.
  static let controlFrames = 10 * streams
  /// Cancelled calls in half a minute.
  static let resets = 100_000
  /// A response to a watch that permits it is split behind so many bytes.
  static let fragmentBytes = 2 << 20
  /// How often a watch hears of its progress, in milliseconds: as Kubernetes asks of etcd.
  static let progress: UInt32 = 5000
  static let configuredProgress: ClosedRange<UInt32> = 100...3_600_000
  /// How often `Health/Watch` looks for a change.
  static let healthInterval = TimeSpan.milliseconds(250)
  /// How often, and how many times, a member call reads the membership while a change completes:
  /// three seconds, in which an election fits.
  static let membershipInterval = TimeSpan.milliseconds(20)
  static let membershipReads = 150
  /// The share of the leader's log, in percent, that a learner needs to be promoted, as in etcd.
  static let learnerReadyPercent: UInt64 = 90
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
