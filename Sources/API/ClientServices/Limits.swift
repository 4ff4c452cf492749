internal import Determinism

/// Size limits, timeouts and retry intervals for handling client requests.
enum Limits {
  /// Exclusive upper bound of generated lease IDs, so that JSON parsers that use doubles represent
  /// them exactly.
  static let leaseID: UInt64 = 1 << 53
  /// How long a node tries to catch up before it checks a credential or permission. Long enough for
  /// an election.
  static let synchronizeTimeout = TimeSpan.seconds(3)
  /// Maximum attempts to verify one credential. Each retry follows a concurrent change to users or
  /// roles.
  static let authenticationAttempts = 3
  /// Maximum number of users whose tokens are revoked by one log entry. Equals the limit on auth
  /// changes per command.
  static let tokensRevokedAtOnce = 1000
  /// The longest overlap of two passwords, in milliseconds: a common interval between rotations.
  static let passwordOverlap: UInt64 = 90 * 86_400_000
  /// How long a token's renewal may wait for a leader, and how often it is then tried. A client
  /// that calls rarely might not cause another before the token expires.
  static let tokenRenewalTimeout = TimeSpan.seconds(30)
  static let tokenRenewalAttempts = 10
  /// Delay before retrying a call that failed because the cluster has no leader.
  static let retryDelay = TimeSpan.milliseconds(100)
  /// How many keys of a lock's queue an acquisition reads itself. With a longer queue, it finds its
  /// position in the shared `LockQueueMonitor` instead.
  static let shortQueueKeys: UInt32 = 16
  /// The size of a lock's queue: one page of a range read.
  static let queueKeys = 65_536
  static let queueBytes = 4 << 20
  /// The size in pages at which the watch of a queue ends. The second page is room for rejected
  /// requests, whose keys stay until they are withdrawn.
  static let watchedQueuePages = 2
  /// The timeout of a call that is made for several lock waiters. Long enough for an election.
  static let sharedCallTimeout = TimeSpan.seconds(5)
  /// Maximum number of lock waiters' leases in one log entry, which keeps it quick to apply.
  static let leasesRenewedAtOnce = 500
  /// Maximum interval between lease renewals for lock waiters and web sessions: one day.
  static let renewalMilliseconds: UInt64 = 86_400_000
  /// How long a disconnected client has to retry its request and keep its position in the lock
  /// queue.
  static let reconnectGrace = TimeSpan.seconds(1)
  /// Replaces `reconnectGrace` for a client that a drain has disconnected. It covers the rest of
  /// the VIP handover, a lost SYN and gRPC's backoff.
  static let handoverGrace = TimeSpan.seconds(5)
  /// How long a resent lock request may take to leave the queue after its wait has ended. Clients
  /// allow two seconds for the response by default.
  static let leaveTimeout = TimeSpan.seconds(1)
  /// The delay before a drain interrupts a leadership transfer request, so that an immediate
  /// rejection by the replica still reaches the client.
  static let interruptDelay = TimeSpan.milliseconds(1)
  /// How long a node keeps trying to remove a client's key from a lock queue after the client has
  /// stopped waiting. This must outlast a typical outage: a key left behind would stay in the queue
  /// for as long as the client renews its lease.
  static let cleanupTimeout = TimeSpan.seconds(600)
  /// The longest delay between attempts to remove an abandoned key from a lock queue. The key can
  /// block its lock for this long after the cluster has recovered.
  static let maxCleanupBackoff = TimeSpan.seconds(3)
  /// Maximum number of web sessions deleted in one transaction. Each session has up to three keys.
  static let sessionsEndedAtOnce: UInt32 = 200
  /// Maximum number of web sessions whose renewal time an I/O thread tracks (about 2 MB).
  static let sessionRenewals = 100_000
}
