internal import ClientProtocol
internal import Determinism
internal import HTTP2Transport
internal import NIOCore

/// Size, memory and time limits of the etcd API. They match etcd's where it has an equivalent.
enum Limits {
  /// Default maximum size of a client message: etcd's 1.5 MiB request limit plus 512 KiB of
  /// overhead.
  static let messageBytes = 2 << 20
  /// Default maximum size of an encoded write command. It is large enough for a Kubernetes-style
  /// transaction (compare, put and read of one key) with a maximum-size key and value.
  static let requestBytes = SizeLimits.valueBytes + 4 * SizeLimits.keyBytes
  static let requestBytesRange = 1 << 10...8 << 20
  /// Maximum length of each of a transaction's compare, success and failure lists. A nested
  /// transaction may use only the part of this limit that its parent left unused.
  static let transactionSteps = SizeLimits.transactionOperations
  /// Maximum total number of comparisons and operations in a transaction, including nested
  /// transactions. This is the most that one log entry can hold.
  static let commandSteps = 1024
  /// Maximum number of peer URLs in a member request. A Quoin member has one.
  static let peerURLs = 64
  /// Maximum number of messages in the body of a JSON gateway request. A 4 MiB body holds fewer
  /// watch creations than this.
  static let gatewayMessages = 200_000
  /// Maximum size of a request after the existing values have been filled in for its `ignore_value`
  /// puts. It equals the body limit of the `/v1` API. If the configured request size is larger,
  /// that size applies instead.
  static let resolvedRequestBytes = 4 << 20
  /// The size threshold that determines how an `ignore_value` put checks that the key's value has
  /// not changed since it was read. Values up to this size are compared by content, so that
  /// concurrent puts that keep the same value do not conflict. Larger values are compared by
  /// revision, because including the value in the comparison would double the size of the log
  /// entry.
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
  /// Maximum number of bytes read from the store's history to build one transaction's response.
  /// Without this limit, overlapping ranges could make a response larger than the whole store. It
  /// is enough for `transactionSteps` maximum-size values.
  static let transactionResponseBytes = 256 << 20
  /// A response that contains key-value pairs from the store is encoded immediately, without a
  /// memory reservation, if its total size is at most this many bytes.
  static let smallResponseBytes = 32 << 10
  /// Size of the chunks in which large responses are encoded and sent. Each stream has one chunk in
  /// flight.
  static let chunkBytes = 256 << 10
  /// Maximum bytes encoded across all streams before yielding to the event loop.
  static let chunkBytesPerIteration = 1 << 20
  /// Memory that large responses may reserve per connection and per node. Further responses wait.
  static let connectionResponseBytes = 32 << 20
  static let nodeResponseBytes = 256 << 20
  /// A streamed JSON message is split only beyond this size, because some clients expect each HTTP
  /// chunk to be a whole message.
  static let gatewayLineBytes = 8 << 20
  /// A stream is reset if its client reads nothing of a large response for this long.
  static let secondsUntilStalled = 60
  /// Maximum unsent event bytes per watch stream and per node. Beyond that, watches pause and later
  /// catch up from history.
  static let streamEventBytes = 16 << 20
  static let nodeEventBytes = 256 << 20
  /// Watch events up to this size overtake their user's larger ones that wait for memory, so that
  /// one stalled program does not delay the others of the same user.
  static let ordinaryEventBytes = 128 << 10
  /// Maximum size of a watch response that needs no memory reservation. This is safe because each
  /// watch has at most one response in flight.
  static let smallEventBytes = 2 << 10
  /// Memory reserved before a paused watch resumes: enough for one page of events from the store's
  /// history.
  static let eventPageBytes = 4 << 20
  /// Interval between checks for stalled watch streams. A stream whose client has read nothing for
  /// three checks (20 to 30 s) is reset if its user's streams are waiting for memory.
  static let eventCheckInterval = TimeSpan.seconds(10)
  static let eventChecksUntilStalled = 3
  /// Maximum bytes of keys and values in one `RangeStream` message. gRPC clients accept 4 MiB by
  /// default.
  static let rangeStreamBytes = 1 << 20
  /// Maximum number of short ranges in a request that are read directly on the event loop.
  static let maxRangesOnEventLoop = 16
  /// Minimum batch size for a range read that has both a sort order and a limit. To bound memory,
  /// the collected keys are sorted and cut down to the limit whenever there are more than `2 *
  /// max(minSortBatch, limit)` of them.
  static let minSortBatch: Int64 = 1024
  /// Maximum nesting depth of a client's transaction. It is one less than the log format allows,
  /// because `ignore_value` is implemented by wrapping the transaction in another one.
  static let nesting = 7
  /// Timeout for one call to the node if the client sets no deadline, as in etcd.
  static let timeout = TimeSpan.seconds(7)
  static let maxTimeout = TimeSpan.seconds(60)
  /// Maximum lease renewals of one stream that await their responses, and in one log entry. Further
  /// renewals wait.
  static let renewals = 10_000
  /// Maximum rounds in which the watches of a stream try to agree on a revision for a progress
  /// request. Each watch then reports its own.
  static let progressRounds = 4
  /// A watch stream's input pauses while this many requests wait for the creation of a watch.
  static let watchRequestsUntilPause = 64
  /// Maximum queued requests per watch stream, for input that cannot pause, such as a JSON body.
  static let queuedWatchRequests = 100_000
  /// The JSON gateway rejects new requests while at least this many calls are waiting for a reply
  /// from the node.
  static let inFlight = 5000
  /// Maximum total request size of the running gRPC calls; further calls wait. It is half of the
  /// leader's limit on uncommitted bytes. Each call counts as at least `callBytes`, so at most
  /// 4,096 calls run at once.
  static let runningBytes = 32 << 20
  static let callBytes = 8 << 10
  /// A transaction of many small operations is far more work than its size suggests. It counts as
  /// this multiple of its size, up to `transactionBytes`, so that a flood keeps the log short.
  static let transactionWeightFactor = 32
  static let transactionBytes = 64 << 10
  /// A connection's flow-control window is not replenished while this many request bytes are
  /// queued.
  static let waitingBytes = 1 << 20
  /// New calls on a connection wait while that connection has this many unsent response bytes. The
  /// threshold drops to `unsentBytesUnderPressure` while the unsent bytes of all connections total
  /// more than `nodeUnsentBytes`.
  static let unsentBytes = 16 << 20
  static let unsentBytesUnderPressure = 256 << 10
  static let nodeUnsentBytes = 256 << 20
  /// Maximum unsent response bytes per stream, beyond which its next request fails.
  static let streamUnsentBytes = 64 << 20
  /// The estimated memory overhead of a queued message.
  static let queuedMessageOverheadBytes = 512
  /// Maximum total size of the requests that are incomplete or wait to run, across all clients.
  static let partialRequestBytes = 128 << 20
  /// The floor of `partialRequestBytes` on a node with little memory: one connection's flow-control
  /// window plus two messages.
  static let minPartialRequestBytes = HTTP2Limits.connectionWindow + 2 * messageBytes
  /// The floor of the other node-wide memory budgets: two pages of watch events.
  static let minBudgetBytes = 2 * eventPageBytes
  /// Maximum message size of a method that needs no credentials, such as a login.
  static let anonymousMessageBytes = 16 << 10
  /// Streams that each connection may open even if the node's stream budget is exhausted, so that
  /// its client can log in.
  static let guaranteedStreams = 4
  /// A drain waits for the first message of a renewal stream that is younger than this.
  static let firstRenewalWait = TimeAmount.seconds(1)
  /// `grpc-message` is cut to this length. When escaped, it still fits into one frame and into the
  /// 8 KiB of metadata that clients accept.
  static let statusMessageBytes = 2 << 10
  /// The acknowledgment of grpc-go's bandwidth ping waits for this much output or this much time.
  /// The client enlarges its window only for samples above two thirds of 64 KiB.
  static let bandwidthSampleBytes = 32 << 10
  static let bandwidthPingMilliseconds: Int64 = 5
  /// How many connections run their timer work per event-loop iteration. Each may send a ping,
  /// which takes 50 µs.
  static let housekeepingBatch = 64
  /// A response header: a tag, a length and five 64-bit fields.
  static let responseHeaderBytes = 2 + 5 * 11
  /// The size at which a watch response is fragmented, if the client allows fragments.
  static let fragmentBytes = 2 << 20
  /// Default interval between watch progress notifications in milliseconds, as Kubernetes
  /// configures for etcd.
  static let progress: UInt32 = 5000
  static let progressIntervalRange: ClosedRange<UInt32> = 100...3_600_000
  /// How often `Health/Watch` looks for a change.
  static let healthInterval = TimeSpan.milliseconds(250)
  /// Polling interval and maximum number of polls while waiting for a membership change to
  /// complete. Together they allow three seconds, enough for an election.
  static let membershipInterval = TimeSpan.milliseconds(20)
  static let maxMembershipPolls = 150
  /// A learner can be promoted to voter only after it has replicated at least this percentage of
  /// the leader's log, as in etcd.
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
