internal import ClientProtocol
internal import Determinism

/// Size, memory and time limits of the etcd API. They match etcd's where it has an equivalent.
enum Limits {
  /// Default maximum size of a client message: etcd's 1.5 MiB request limit plus 512 KiB of
  /// overhead.
  static let messageBytes = 2 << 20
  /// Default maximum command size. Fits the largest value in a Kubernetes-style transaction that
  /// compares, puts and reads the longest key.
  static let requestBytes = SizeLimits.valueBytes + 4 * SizeLimits.keyBytes
  static let configuredRequestBytes = 1 << 10...8 << 20
  /// Maximum number of comparisons, or of steps in one branch. A nested transaction gets what
  /// remains of its parent's budget.
  static let transactionSteps = SizeLimits.transactionOperations
  /// Maximum number of comparisons and steps across all nesting levels; the limit of a log entry.
  static let commandSteps = 1024
  /// Maximum size of a request including the values that `ignore_value` preserves. Matches the /v1
  /// body limit; a larger configured request size overrides it.
  static let resolvedRequestBytes = 4 << 20
  /// With `ignore_value`, a value up to this size is guarded by comparing its content, so that
  /// clients preserving the same value do not conflict. A larger one would double the log entry,
  /// and is guarded by revision.
  static let comparedValueBytes = 16 << 10
  /// Attempts of a transaction whose guards fail. Each conflict means that another client's write
  /// succeeded, so this many competing clients all get through.
  static let writeAttempts = 32
  /// Attempts of a read-only transaction whose revision is compacted before its ranges are read.
  static let readAttempts = 3
  /// Longest response to a range: what gRPC clients can receive, less room for the header.
  static let responseBytes = Int(Int32.max) - 1024
  /// Maximum bytes that a transaction may read in addition to the store's result. Its ranges may
  /// overlap, so the store's size is not a bound. Enough for `transactionSteps` values of the
  /// largest size.
  static let transactionResponseBytes = 256 << 20
  /// A response with stored keys up to this size is encoded at once, without reserving memory.
  static let smallResponseBytes = 32 << 10
  /// A longer response is encoded and sent in chunks of this size, one at a time for each stream.
  static let chunkBytes = 256 << 10
  /// Bytes encoded across all streams before yielding to the event loop.
  static let chunkBytesPerIteration = 1 << 20
  /// Memory that large responses may reserve per connection and per node. Further responses wait.
  static let connectionResponseBytes = 32 << 20
  static let nodeResponseBytes = 256 << 20
  /// Memory that large JSON responses, which are built in full, may reserve per node.
  static let nodeDocumentBytes = 256 << 20
  /// A stream is reset if its client reads nothing of a large response for this long.
  static let secondsUntilStalled = 60
  /// Maximum unsent event bytes per watch stream and per node. Beyond that, watches pause and later
  /// catch up from history.
  static let streamEventBytes = 16 << 20
  static let nodeEventBytes = 256 << 20
  /// Event bytes that each stream may buffer outside the shared limits.
  static let streamEventAllowance = 128 << 10
  /// A response up to this size is not counted: each watch has at most one.
  static let smallEventBytes = 2 << 10
  /// The reservation for a lagging watch when it resumes: one page of store history.
  static let eventPageBytes = 4 << 20
  /// A stream whose client has received nothing for 20 to 30 s is reset if others wait for memory.
  static let eventCheckInterval = TimeSpan.seconds(10)
  static let eventChecksUntilStalled = 3
  /// Keys and values in one message of `RangeStream`; clients accept 4 MiB by default.
  static let rangeStreamBytes = 1 << 20
  /// Maximum number of short ranges in a request that are read directly on the event loop.
  static let inlineRanges = 16
  /// A sorted range read is re-sorted and truncated whenever it has collected twice its limit, or
  /// twice this number if larger.
  static let minSortBatch: Int64 = 1024
  /// Maximum transaction nesting depth: the log format's limit, minus one level for the wrapper
  /// that `ignore_value` needs.
  static let nesting = 7
  /// Timeout for one call to the node if the client sets no deadline, as in etcd.
  static let timeout = TimeSpan.seconds(7)
  static let maxTimeout = TimeSpan.seconds(60)
  /// Maximum number of queued watch creation requests per stream.
  static let queuedWatches = 100_000
  /// Maximum concurrent streams per connection. Kubernetes uses hundreds, and a proxy in front of
  /// it thousands.
  static let streams = 10_000
  /// JSON gateway calls are rejected while this many calls are waiting for the node.
  static let inFlight = 5000
  /// Maximum total request size of running gRPC calls; half of the leader's limit on uncommitted
  /// bytes. Each call counts as at least `callBytes`, which admits 4,096. Further calls wait.
  static let runningBytes = 32 << 20
  static let callBytes = 8 << 10
  /// A connection's flow-control window is not replenished while this many request bytes are
  /// queued.
  static let waitingBytes = 1 << 20
  /// A connection's new calls wait while it has this many unsent response bytes.
  /// `unsentBytesUnderPressure` applies instead while all connections together exceed
  /// `nodeUnsentBytes`.
  static let unsentBytes = 16 << 20
  static let unsentBytesUnderPressure = 256 << 10
  static let nodeUnsentBytes = 256 << 20
  /// Maximum unsent response bytes per stream, beyond which its next request fails.
  static let streamUnsentBytes = 64 << 20
  /// The estimated memory overhead of a queued message.
  static let unsentOverhead = 512
  /// Maximum total size of partially received requests, across all clients.
  static let partialRequestBytes = 128 << 20
  /// The HTTP/2 flow-control windows. A complete message must fit.
  static let streamWindow = 4 << 20
  static let connectionWindow = 16 << 20
  /// grpc-go sends a ping for nearly every message it receives, to estimate bandwidth. Each call
  /// and each message therefore earns one ping, and each second earns this many, up to `pingBurst`.
  static let pingsPerSecond = 100
  static let pingBurst = 2 * streams
  /// Headers and other frames without flow control that may wait for the socket.
  static let controlFrames = 10 * streams
  /// Maximum number of stream resets in 30 seconds.
  static let resets = 100_000
  /// The size at which a watch response is fragmented, if the client allows fragments.
  static let fragmentBytes = 2 << 20
  /// Default interval between watch progress notifications in milliseconds, as Kubernetes
  /// configures for etcd.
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
  /// TTL in seconds of the lease that the lock and election services grant if the client supplies
  /// none.
  static let sessionSeconds: UInt64 = 60
  /// Calls that require a leader fail after this long without one, which allows time for several
  /// elections.
  static let secondsWithoutLeader = 3
  /// An idle client is pinged after this long, and disconnected after `secondsUntilDisconnect`.
  static let secondsUntilPing = 30
  static let secondsUntilDisconnect = 50
  /// The etcd version reported to clients, which use it for feature detection. Digits and dots
  /// only.
  static let version = "3.6.13"
  static let clusterVersion = "3.6.0"
}
