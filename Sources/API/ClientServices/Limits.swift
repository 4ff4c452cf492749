internal import Determinism

/// Bounds and intervals of the services.
enum Limits {
  /// Generated lease IDs are below this, so that JSON readers with doubles keep them exact.
  static let leaseID: UInt64 = 1 << 53
  /// How long a node tries to catch up before it judges a credential or a permission: an election
  /// fits in it.
  static let synchronizeTimeout = TimeSpan.seconds(3)
  /// Checks of one credential. Each but the first follows a concurrent change of users or roles.
  static let authenticationAttempts = 3
  /// Users whose tokens one log entry revokes: the most changes that a command may have.
  static let tokensRevokedAtOnce = 1000
  /// The pause before a step is repeated while the cluster has no leader.
  static let retryDelay = TimeSpan.milliseconds(100)
  /// A lock waiter reads the queue at least so often, to notice that its own key is gone.
  static let queueCheckInterval = TimeSpan.seconds(10)
  /// The longest interval between renewals of a waiter's lease: a day.
  static let renewalMilliseconds: UInt64 = 86_400_000
  /// A client that hung up has so long to repeat its request and keep its position in the queue.
  static let reconnectGrace = TimeSpan.seconds(1)
  /// How long a node tries to remove the key of a waiter that gave up. The lease may be the
  /// client's own and never expire, so this outlasts an ordinary outage.
  static let cleanupTimeout = TimeSpan.seconds(600)
  /// Web sessions that are ended in one revision: three keys each, in one transaction.
  static let sessionsEndedAtOnce: UInt32 = 200
  /// Web sessions whose last renewal a node remembers: some 2 MB.
  static let sessionRenewals = 100_000
}
