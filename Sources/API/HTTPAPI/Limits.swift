internal import ClientProtocol
internal import Determinism
package import NIOCore

/// The size, concurrency and time limits of the HTTP API. They are configurable per server and
/// reported by `/v1/cluster/limits`.
package struct Limits: Hashable, Sendable {
  /// Maximum key size. Only tests override the values from `SizeLimits`.
  package var keyBytes = SizeLimits.keyBytes
  package var valueBytes = SizeLimits.valueBytes
  /// Maximum number of comparisons and steps in a transaction, including nested ones.
  package var transactionOperations = SizeLimits.transactionOperations
  /// Maximum request body size. It is enough for one maximum-size value in Base64. It deliberately
  /// does not allow a transaction with 128 such values, because a log entry must be much smaller
  /// than a log segment file.
  package var bodyBytes = 4 << 20

  /// Maximum length of the request line or of one header. Fits the longest key fully
  /// percent-encoded (three times `keyBytes`), plus a query whose pagination cursor also contains a
  /// key.
  package var headerFieldBytes = 32 << 10
  /// Maximum total size of the request line and headers.
  package var headerBytes = 48 << 10
  package var headerCount = 64

  /// Default number of items per page.
  package var pageItems: UInt32 = 1000
  package var maxPageItems: UInt32 = 10_000
  /// Default size of a page's keys and values. Rendering a page of `maxPageBytes` blocks the event
  /// loop for about 10 ms.
  package var pageBytes: UInt32 = 1 << 20
  package var maxPageBytes: UInt32 = 8 << 20
  /// Larger bodies and pages wait in `LargeMessageQueue`.
  var largeMessageBytes = 256 << 10

  /// Default timeout of a request without `timeout_ms`.
  package var timeoutMilliseconds: UInt32 = 5_000
  package var maxTimeoutMilliseconds: UInt32 = 60_000

  /// Maximum connections across all listeners: 10,000 mostly idle clients, plus headroom. An idle
  /// connection costs a few KiB and its socket (see docs/reference/PERFORMANCE.md). A node with a
  /// lower open file limit accepts fewer.
  package var connections = 16_384
  /// Further connections for users who have few (`FairShare`).
  package var lightUserConnections: Int { connections / Self.lightUserDivisor }
  package static let lightUserDivisor = 16
  /// Further connections for logins, probes and a local `kvctl status`. Half of them are only for
  /// clients on this host. They use the node's reserved file descriptors.
  package var reservedConnections = 128
  /// Maximum number of rejected connections kept open so that their clients can read the rejection;
  /// further ones are closed without a response. They use the node's reserved file descriptors.
  package var lingeringConnections = 128
  /// Maximum number of pending requests per connection. At this limit, the server stops reading
  /// from the socket and starts no further request.
  package var pipelined = 128
  /// Maximum pending requests across all connections; further ones get 429. Enough for 1,000 busy
  /// clients. At 20,000 writes/s this is 50 ms of work, and admitted requests should complete
  /// within 100 ms. A longer queue adds latency but no throughput.
  package var inFlight = 1024
  /// Maximum number of 429 responses sent per 10 ms; the rest are queued in
  /// `OverloadResponseThrottle`. 2,000 per second cost a few percent of a CPU on both client and
  /// server.
  package var rejectionRate = 20
  /// Maximum total size of buffered request bodies and out-of-order responses; further requests get
  /// 429.
  package var inFlightBytes = 64 << 20
  /// A body of up to this size is buffered before its credentials are checked.
  var smallBodyBytes: Int { min(4 << 10, inFlightBytes / 64) }
  /// Maximum body of a route that needs no credentials, while authentication is enabled: a login.
  static let anonymousBodyBytes = 16 << 10
  /// Maximum unsent response bytes per connection; a client that lags further is disconnected. A
  /// single response may be larger.
  package var unsentBytes = 32 << 20
  /// Maximum unsent response bytes of one user (`ResponseBudget`). Beyond it, the user's streams
  /// wait, and other responses are rejected or cut off.
  package var totalUnsentBytes = 256 << 20
  /// Chunk size of a snapshot download: about 100 µs of disk reading, and 10 ms on a fast network.
  package var snapshotChunk = 256 << 10
  /// Maximum concurrent snapshot downloads. An operator needs only one, and each competes with the
  /// log for disk time.
  package var downloads = 4

  /// The interval of the server's timeout sweep. The timeouts below count these ticks and fire at
  /// most one tick late.
  package var tickMilliseconds: Int64 = 500
  /// Timeout for receiving the request line and headers, in ticks from the first byte. Even a slow
  /// network needs only one tick.
  package var headTicks: UInt64 = 20
  /// Timeout for receiving a request body; enough for `bodyBytes` at 1 Mbit/s.
  package var bodyTicks: UInt64 = 70
  /// Idle timeout between requests. Longer than the 60 s of most clients and proxies, so that the
  /// server does not close a connection just as a request is being sent.
  package var idleTicks: UInt64 = 150
  /// A client with unsent responses is disconnected if it reads less than `minProgressBytes` in
  /// this time.
  package var stalledTicks: UInt64 = 20
  /// The bytes that a client must read per `stalledTicks`; about 1 Mbit/s.
  package var minProgressBytes = 1 << 20
  /// How many ticks the server keeps reading and discarding input after sending a rejection that
  /// ends the connection. Closing at once could cause a TCP reset before the client has read the
  /// rejection (RFC 9112, section 9.6).
  package var lingerTicks: UInt64 = 4
  /// Maximum lifetime of a reserved connection: a handshake, a login and a request that times out.
  /// An idle one closes after `lingerTicks`.
  package var reserveTicks: UInt64 = 20
  /// The age from which an idle reserved connection yields to a new one: at least one full tick.
  static let evictionTicks: UInt64 = 2
  /// A drain closes a connection without notice after this many idle ticks: at least one second.
  package var longIdleTicks: UInt64 = 3

  /// Maximum duration of each phase of a drain. Both must fit into the replica's drain timeout.
  package var drainTimeout = TimeAmount.seconds(1)
  /// How long a drain of the virtual IP waits for clients once the node's own work is done. It
  /// covers a few round trips and a delayed ACK. A stuck client pauses all others for this long.
  package var drainClientTimeout = TimeAmount.milliseconds(100)
  /// The delay between a drain's passes over the connections; short compared with an election.
  static let drainInterval = TimeAmount.milliseconds(1)
  /// Connections drained, closed or checked for timeouts per event-loop iteration: a few
  /// milliseconds of system calls.
  static let closeBatch = 128
  /// New connections that an I/O thread adopts per event-loop iteration: under a millisecond.
  static let adoptionBatch = 16
  /// TCP keepalive, in seconds. A client that has vanished is disconnected after a minute.
  static let keepAlive = (idle: 30, interval: 10, probes: 3)
  /// Connections accepted per iteration of the accept loop, which must stay responsive to a close.
  static let acceptBatch: UInt = 64
  /// All clients reconnect at once after a failover, and a dropped SYN costs a second. The kernel
  /// caps the backlog at net.core.somaxconn.
  static let backlog: Int32 = 16_384
  /// The pause after a failed accept, so that the loop does not spin while descriptors are short.
  static let acceptBackoff = TimeAmount.milliseconds(10)
  /// The minimum time between two log lines about the connection limit, which can last for hours.
  static let limitWarningInterval = TimeAmount.seconds(30)
  /// How long the VIP's connection events are batched; short compared with a heartbeat.
  static let flowEventInterval = TimeAmount.milliseconds(1)
  /// Connection events per iteration of the replica's loop, which must not delay a heartbeat.
  static let flowEventBatch = 256
  /// With this many VIP connection events undelivered, new connections are not reported. It allows
  /// four events for each of `connections`.
  static let queuedFlowEvents = 65_536
  /// A longer gap between two steps of a drain means that the node itself stalled, so that time
  /// does not count toward the clients' timeout.
  static let drainStallThreshold = TimeAmount.milliseconds(10)
  /// Linux's minimum TCP retransmission timeout.
  static let retransmission = TimeAmount.milliseconds(200)
  /// If the kernel does not report unfinished TCP handshakes, a drain assumes that there are some
  /// for this many passes.
  static let blindHandshakePasses = 20

  /// Upper bound on the size of a response head, excluding `Allow` and `Location`: 410 bytes of
  /// field names, 29 for the date, 20 for each of up to nine numbers, and 190 for the dashboard's
  /// Content-Security-Policy.
  static let responseHeadBytes = 848
  /// The store's largest page of events: 4 MiB, and a last event with its previous value.
  static let eventPageBytes = 7 << 20
  /// The most bytes of JSON that one byte of a value can take, as `\u0000`.
  static let jsonExpansion = 6
  /// Maximum width of a JSON array or object that the OpenAPI document prints on a single line.
  static let openAPIColumns = 88
  /// Maximum length of an `Idempotency-Key`, or of a lock, election or user name.
  static let nameBytes = 1024
  /// Minimum lease TTL; long enough to survive a packet retransmission.
  static let leaseMilliseconds: UInt64 = 1000
  /// Maximum number of leases that one request can renew.
  static let leasesPerRenewal = 10_000
  /// Maximum number of concurrent holders of a semaphore.
  static let slots = 1000
  /// Maximum wait for a lock or election: one day.
  static let waitMilliseconds: UInt64 = 86_400_000
  /// How long a lock waiter without `timeout_ms` tolerates a cluster with no leader.
  static let lockOutageTolerance = TimeSpan.seconds(15)
  /// Maximum duration of a long poll for a change to a key.
  static let keyWaitMilliseconds: UInt64 = 60_000
  /// Default idle timeout of a web session that is created without a `ttl`: 30 minutes.
  static let sessionMilliseconds: UInt64 = 1_800_000
  /// Maximum length of a web session prefix. With the longest user name, its keys fit in 4 KiB.
  static let sessionPrefixBytes = 512
  /// Maximum number of individually listed keys in one read; etcd's limit for a transaction.
  static let keysPerRead = 128
  /// The default and maximum rows of a usage report. `maxUsageMetricLabels` is the number of
  /// clients or quotas that the metrics list by name.
  static let usageRows: (standard: UInt64, maximum: UInt64) = (20, 1000)
  static let maxUsageMetricLabels = 10
  /// Maximum length of a new user's `roles`, including duplicates. With the user, they are the
  /// 1,000 changes that one command can hold.
  static let maxRolesOfNewUser = 999
  /// How long a user's certificate is valid, in milliseconds. It ends with the CA's at the latest.
  static let certificateValidity = (
    default: UInt64(365 * 86_400_000), range: UInt64(1000)...3650 * 86_400_000
  )
  /// Maximum length of a member's `host:port`, enough for a DNS name, brackets and a port. The
  /// length needs its own check, because a valid port can have any number of leading zeros, and the
  /// log decoder rejects addresses over 300 bytes.
  static let memberAddressBytes = 261

  package init() {}

  var defaultTimeout: TimeSpan { .milliseconds(UInt64(timeoutMilliseconds)) }
}
