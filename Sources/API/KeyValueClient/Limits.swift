/// The client's size limits and timeouts.
enum Limits {
  /// The changes per request for a key's history, equal to the server's default page size.
  static let historyPage = 1000
  /// How often a pending leadership transfer is checked: about as long as one takes.
  static let transferPollInterval = Duration.milliseconds(50)
  /// Maximum size of a reply body, so that a broken server cannot exhaust the client's memory. A
  /// transaction returns at most about 10 MiB, which JSON escaping can expand sixfold.
  static let replyBytes = 80 << 20
  /// Keys and values up to this many bytes are sent as JSON text even if base64 would be shorter,
  /// so that requests stay readable.
  static let plainTextBytes = 64
  /// The idle timeout of an etcd watch. etcd sends a progress notification every ten minutes.
  static let etcdIdleTimeout: Duration = .seconds(1500)
  /// The same for a Quoin node, which sends one every five seconds by default. Another node takes
  /// over after this time.
  static let ownEtcdIdleTimeout: Duration = .seconds(15)
  /// Extra time allowed for etcd's response to a write, which may wait for a slow disk, or to a
  /// lease list request. The list is not paginated, and a million leases take several seconds.
  static let etcdExtraTime: Duration = .seconds(5)
  /// Maximum number of characters shown from an etcd error message. Genuine etcd messages have
  /// fewer than 100.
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
  /// The minimum time that must remain before the deadline for a retry to start. A commit takes a
  /// few milliseconds, or tens on a busy disk.
  static let minAttemptTime: Duration = .milliseconds(50)
  /// Maximum number of keys requested per page of a range read. A page of small records costs the
  /// server about a millisecond.
  static let pageItems: UInt32 = 1000
  /// Maximum transaction nesting depth parsed from a reply. The server accepts far less.
  static let transactionDepth = 8
  /// The maximum number of bytes that the client reads from the error response to a rejected
  /// download.
  static let errorBytes = 64 << 10
  /// A download is aborted after this long without data. A disk read takes milliseconds, and an
  /// election about a second.
  static let downloadIdleTimeout: Duration = .seconds(10)
  /// The interval between progress notifications on an idle watch, in milliseconds. The
  /// notifications let the client tell an idle connection from a dead one. Sending one costs the
  /// node only microseconds.
  static let watchProgress: UInt64 = 2000
  /// A watch resumes on another node after this long without data: three progress intervals.
  static let watchIdleTimeout: Duration = .seconds(6)
  /// How long a watch or blocking request keeps retrying rejected TLS handshakes, as a multiple of
  /// the client's `deadline` setting. With the default deadline this is 15 s, which is enough for a
  /// node to load new certificates or for the cluster to elect a leader.
  static let tlsRejectionDeadlineMultiple = 3
  /// Maximum number of watch events buffered for one revision, whose events are delivered together.
  /// Deleting a million keys produces tens of MB of events.
  static let revisionEvents = 10_000_000
  /// The rate limit (sustained rate and burst size) on the idempotency keys that one client
  /// generates. A cluster can accept about 500 keys per second from all clients together.
  static let idempotencyKeysPerSecond = 20
  static let idempotencyKeyBurst = 1000
  /// How long a client uses its password before it exchanges the password for a token. The delay
  /// spares short-lived commands the extra login request.
  static let firstLoginDelay: Duration = .milliseconds(500)
  /// The interval between login attempts, which keep failing while authentication is disabled.
  static let loginRetry: Duration = .seconds(60)
  /// The interval at which a login token is replaced. It is far shorter than a token's twelve-hour
  /// lifetime, because using an expired token is recorded in the audit log as a denied request.
  static let tokenRenewal: Duration = .seconds(3600)
  /// How long a client stops sending idempotency keys after the cluster has rejected one.
  static let idempotencyKeyPause: Duration = .seconds(60)
  /// A cluster retains an idempotency key for ten minutes. One minute is left for a resent write to
  /// reach the log.
  static let idempotencyKeyLifetime: Duration = .seconds(540)
  /// The random pause after a conflicting change of a service address, so that writers spread out.
  static let conflictPauseMilliseconds = 5...100
}
