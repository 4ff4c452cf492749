internal import Determinism
internal import RaftTypes

/// Says when to stop waiting for the responses of former leaders. One that is frozen keeps its
/// connections open, so nothing else would end the requests that were forwarded to it.
struct DeposedLeaders: Sendable {
  private var leader: NodeID?
  private(set) var changes: UInt64 = 0
  private(set) var deadline = Instant.distantFuture

  /// - Parameter gracePeriod: enough for a leader that handed over to respond by itself.
  mutating func observe(_ current: NodeID?, at now: Instant, gracePeriod: TimeSpan) {
    guard let current, current != leader else { return }
    if leader != nil { deadline = now + gracePeriod }
    leader = current
    changes += 1
  }

  /// The latest leader, once when the deadline has passed.
  mutating func successor(at now: Instant) -> NodeID? {
    guard now >= deadline else { return nil }
    deadline = .distantFuture
    return leader
  }
}
