internal import Determinism

/// Bounds and intervals of the services.
enum Limits {
  /// Generated lease IDs are below this, so that JSON readers with doubles keep them exact.
  static let leaseID: UInt64 = 1 << 53
  /// How long a node tries to catch up before it checks a credential or permission. Long enough for
  /// an election.
  static let synchronizeTimeout = TimeSpan.seconds(3)
  /// Maximum attempts to verify one credential. Each retry follows a concurrent change to users or
  /// roles.
  static let authenticationAttempts = 3
  /// Number of users whose tokens one log entry revokes; the maximum number of auth changes in a
  /// command.
  static let tokensRevokedAtOnce = 1000
  /// The pause before a step is repeated while the cluster has no leader.
  static let retryDelay = TimeSpan.milliseconds(100)
  /// A lock waiter rereads the queue at least this often, to detect that its own key was deleted.
  static let queueCheckInterval = TimeSpan.seconds(10)
  /// The longest interval between renewals of a waiter's lease: a day.
  static let renewalMilliseconds: UInt64 = 86_400_000
  /// How long a disconnected client has to retry its request and keep its position in the lock
  /// queue.
  static let reconnectGrace = TimeSpan.seconds(1)
  /// How long a node tries to remove the key of a waiter that gave up. The lease may be the
  /// client's own and never expire, so this outlasts an ordinary outage.
  static let cleanupTimeout = TimeSpan.seconds(600)
  /// Number of web sessions deleted in one transaction. Each has three keys.
  static let sessionsEndedAtOnce: UInt32 = 200
  /// Maximum number of web sessions whose renewal time a node tracks (about 2 MB).
  static let sessionRenewals = 100_000
}
