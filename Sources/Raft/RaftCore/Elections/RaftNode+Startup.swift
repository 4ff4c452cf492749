internal import Determinism
internal import RaftTypes

// Speeds up the first election after a full cluster restart. There was no leader while the nodes
// loaded their state, so they need not wait another election timeout. A node may have promised a
// leader not to vote before it restarted, so it still waits until `earliestVoteTime`, which counts
// from process start and has usually passed once the state is loaded.
//
// Only pre-votes are sent more often. They are non-binding, and are rejected while a leader is
// active.
extension RaftNode {
  /// Whether this node has just started and has had no leader contact. Peers may not be listening
  /// yet, so pre-votes are retried quickly.
  var isStarting: Bool { now < startingUntil && leaderContact == startTime }

  /// When to retry a pre-vote at startup: after a few round trips, without a noticeable delay.
  var startupPreVoteRetryTime: Instant { now + settings.heartbeat / 4 }

  /// Abandons this node's startup pre-vote in favor of a candidate with a lower ID, to avoid a
  /// split vote when both start together. Messages arrive in order, so this node sees the
  /// candidate's request, and withdraws, before it could win with the candidate's pre-vote.
  mutating func yieldStartupElection(to candidate: NodeID) {
    guard isStarting, candidate < id, case .preCandidate = role else { return }
    role = .follower(Follower(leader: nil, deadline: shortElectionDeadline()))
  }
}
