internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Publishes changes to users and roles. Marks the node as isolated when it has had no leader for
/// so long that its permissions may be stale.
struct AuthChangePublisher: Sendable {
  private var published: (hash: UInt64, level: FeatureLevel) = (0, .first)
  private var leaderlessSince: Instant?
  private(set) var nextDeadline = Instant.distantFuture

  /// How long a node without a leader keeps trusting its copy of the permissions.
  private static let timeout = TimeSpan.seconds(10)

  /// - Returns: Whether `ReplicaState.isIsolated` changed.
  mutating func reconcile(_ node: inout ReplicaState) -> Bool {
    if published != (node.store.authTableHash, node.store.level) {
      published = (node.store.authTableHash, node.store.level)
      node.effects.permissions = node.store.auth
    }
    let isLeaderless = node.store.requiresAuthentication && node.core.leader == nil
    leaderlessSince = isLeaderless ? leaderlessSince ?? node.now : nil
    let deadline = leaderlessSince.map { $0 + Self.timeout } ?? .distantFuture
    let wasIsolated = node.isIsolated
    node.isIsolated = node.now >= deadline
    nextDeadline = node.isIsolated ? .distantFuture : deadline
    return node.isIsolated != wasIsolated
  }
}
