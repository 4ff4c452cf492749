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
  /// Maximum size of a value that an `ignore_value` put compares by content to detect concurrent
  /// changes, so that clients preserving the same value do not conflict. Larger values are compared
  /// by revision, because a second copy would double the log entry.
  static let comparedValueBytes = 16 << 10
  /// Maximum attempts of a transaction that conflicts with concurrent writes. Each conflict means
  /// that another client succeeded, so up to this many competing clients all succeed.
  static let writeAttempts = 32
  /// Maximum attempts of a read-only transaction whose revision is compacted before its ranges are
  /// read.
  static let readAttempts = 3
  /// Maximum size of a range response: the largest message that gRPC clients can receive, minus
  /// room for the header.
  static let responseBytes = Int(Int32.max) - 1024
  /// Maximum bytes read from history to complete one transaction's response. A transaction's ranges
  /// may overlap, so the store's size is not a bound. Enough for `transactionSteps` values of the
  /// largest size.
  static let transactionResponseBytes = 256 << 20
  /// A response with stored keys up to this size is encoded at once, without reserving memory.
  static let smallResponseBytes = 32 << 10
  /// Size of the chunks in which large responses are encoded and sent. Each stream has one chunk in
  /// flight.
  static let chunkBytes = 256 << 10
  /// Maximum bytes encoded across all streams before yielding to the event loop.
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
  /// Maximum bytes of watch events that each stream may buffer without counting against
  /// `streamEventBytes` or `nodeEventBytes`.
  static let streamEventAllowance = 128 << 10
  /// Maximum size of a watch response that needs no memory reservation. This is safe because each
  /// watch has at most one response in flight.
  static let smallEventBytes = 2 << 10
  /// Memory reserved before a paused watch resumes: enough for one page of events from the store's
  /// history.
  static let eventPageBytes = 4 << 20
  /// Interval between checks for stalled watch streams. A stream whose client has read nothing for
  /// three checks (20 to 30 s) is reset if other streams are waiting for memory.
  static let eventCheckInterval = TimeSpan.seconds(10)
  static let eventChecksUntilStalled = 3
  /// Maximum bytes of keys and values in one `RangeStream` message. gRPC clients accept 4 MiB by
  /// default.
  static let rangeStreamBytes = 1 << 20
  /// Maximum number of short ranges in a request that are read directly on the event loop.
  static let inlineRanges = 16
  /// Minimum batch size for sorting a limited range read. The collected keys are sorted and
  /// truncated whenever their count exceeds twice the larger of this value and the request's limit.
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
  /// Maximum number of pending calls to the node, at which etcd's JSON gateway rejects new
  /// requests.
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
  /// The HTTP/2 flow-control window sizes, per stream and per connection. Each must hold a complete
  /// request message.
  static let streamWindow = 4 << 20
  static let connectionWindow = 16 << 20
  /// Pings added to a connection's ping budget each second, up to `pingBurst`. Each call and each
  /// response also adds one, because grpc-go pings after nearly every message to estimate
  /// bandwidth.
  static let pingsPerSecond = 100
  static let pingBurst = 2 * streams
  /// Maximum number of buffered outbound HTTP/2 frames that are exempt from flow control, such as
  /// headers.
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
  /// Polling interval and maximum number of polls while waiting for a membership change to
  /// complete. Together they allow three seconds, enough for an election.
  static let membershipInterval = TimeSpan.milliseconds(20)
  static let membershipReads = 150
  /// The share of the leader's log, in percent, that a learner needs to be promoted, as in etcd.
  static let learnerReadyPercent: UInt64 = 90
  /// Maximum lease TTL, in seconds.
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
