internal import Determinism
internal import RaftTypes

// The first election after a full cluster restart. There was no leader while the nodes loaded their
// state, so they need not wait another election timeout. A voter may have made a vote promise
// before it restarted; that wait counts from process start (`earliestVoteTime`) and has usually
// elapsed once the state is loaded.
//
// Only pre-votes are sent more often. They are non-binding, and are rejected while a leader is
// active.
extension RaftNode {
  /// Whether this node has just started and has had no leader contact. Peers may not be listening
  /// yet, so pre-votes are retried quickly.
  var isStarting: Bool { now < startingUntil && leaderContact == startTime }

  /// When to retry a pre-vote at startup: after a few round trips, without a noticeable delay.
  var startRetry: Instant { now + settings.heartbeat / 4 }

  /// Avoids a split vote between two nodes that start together: the lower ID continues. Its request
  /// was sent before its reply, so the other node yields before it can count that reply.
  mutating func yieldStart(to candidate: NodeID) {
    guard isStarting, candidate < id, case .preCandidate = role else { return }
    role = .follower(Follower(leader: nil, deadline: earlyTimeout()))
  }
}
