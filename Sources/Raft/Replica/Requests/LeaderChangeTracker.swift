internal import Determinism
internal import RaftTypes

/// Decides when to stop waiting for a former leader's responses. A frozen leader keeps its
/// connections open, so requests forwarded to it would otherwise hang.
struct LeaderChangeTracker: Sendable {
  private var leader: NodeID?
  private(set) var changes: UInt64 = 0
  private(set) var deadline = Instant.distantFuture

  /// - Parameter gracePeriod: Time for the former leader to send its remaining responses.
  mutating func observe(_ current: NodeID?, at now: Instant, gracePeriod: TimeSpan) {
    guard let current, current != leader else { return }
    if leader != nil { deadline = now + gracePeriod }
    leader = current
    changes += 1
  }

  /// Returns the new leader on the first call after the grace period for the former leader's
  /// responses has ended. Otherwise returns nil.
  mutating func successor(at now: Instant) -> NodeID? {
    guard now >= deadline else { return nil }
    deadline = .distantFuture
    return leader
  }
}
