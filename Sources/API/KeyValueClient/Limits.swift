/// The client's size limits and timeouts.
enum Limits {
  /// Bytes of a reply's body. A transaction returns about 10 MiB at most, and a control character
  /// takes six bytes in JSON. It keeps a broken server from filling the memory.
  static let replyBytes = 80 << 20
  /// A key or value up to this length is sent as text whatever its escapes cost, so that requests
  /// stay readable.
  static let plainTextBytes = 64
  /// The idle timeout of an etcd watch. etcd sends a progress notification every ten minutes.
  static let etcdIdleTimeout: Duration = .seconds(1500)
  /// Extra time for etcd to list its leases, which it cannot page: a million take some seconds.
  static let etcdLeaseList: Duration = .seconds(5)
  /// Characters of an etcd error message that are shown; etcd's own have fewer than 100.
  static let etcdMessageLength = 300
  /// Maximum requests in flight on one client. Each holds a connection with up to about 100 KiB of
  /// kernel buffers, so the total stays within 100 MiB and the usual limit of 1024 file
  /// descriptors.
  static let inFlight = 1000
  /// Maximum idle connections pooled per endpoint, sized for the bursts of a busy program. Extra
  /// connections are closed after use.
  static let idlePerEndpoint = 64
  /// Maximum pipelined requests per connection. The server responds in order, so more would only
  /// queue.
  static let pipelined = 128
  /// No retry starts with less time remaining than this. A commit takes a few milliseconds, or tens
  /// on a busy disk.
  static let minAttemptTime: Duration = .milliseconds(50)
  /// Keys per page of a range read. A page of small records costs the server about a millisecond.
  static let pageItems: UInt32 = 1000
  /// Maximum transaction nesting depth parsed from a reply. The server accepts far less.
  static let transactionDepth = 8
  /// Maximum bytes read of the error body when a download is rejected.
  static let errorBytes = 64 << 10
  /// A download is aborted after this long without data. A disk read takes milliseconds, and an
  /// election about a second.
  static let downloadIdleTimeout: Duration = .seconds(10)
  /// The interval between progress notifications on an idle watch, in milliseconds. Each costs the
  /// node microseconds, and they distinguish an idle connection from a dead one.
  static let watchProgress: UInt64 = 2000
  /// A watch resumes on another node after this long without data: three progress intervals.
  static let watchIdleTimeout: Duration = .seconds(6)
  /// A watch or a wait gives up when no node has served it, and TLS handshakes have been rejected,
  /// for this many of the client's deadlines: 15 s by default, longer than a node takes to load
  /// new certificates or the cluster to elect a leader.
  static let rejectedDeadlines = 3
  /// Bytes of the events of one revision that are collected before they are handed out together. A
  /// deletion of a million keys has some tens of MB.
  static let revisionEvents = 10_000_000
  /// The sustained rate and burst size of idempotency keys per client. A cluster has capacity for
  /// about 500 per second across all clients.
  static let idempotencyKeysPerSecond = 20
  static let idempotencyKeyBurst = 1000
  /// A client with a password logs in once it has been in use for this long, which spares a single
  /// command the extra request.
  static let firstLogin: Duration = .milliseconds(500)
  /// The interval between login attempts, which keep failing while authentication is disabled.
  static let loginRetry: Duration = .seconds(60)
  /// Well within a token's twelve hours, because an expired one is audited as a denied attempt.
  static let tokenRenewal: Duration = .seconds(3600)
  /// How long a client stops sending idempotency keys after the cluster has rejected one.
  static let idempotencyKeyPause: Duration = .seconds(60)
}
