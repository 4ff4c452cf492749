internal import Determinism
internal import RaftTypes

// Speeds up the first election after a full cluster restart. There was no leader while the nodes
// loaded their state, so they need not wait another election timeout. A node still waits until
// `earliestVoteTime`, because before the restart it may have promised a leader not to vote. That
// wait is measured from process start and is usually over once the state is loaded.
//
// The only messages sent more often during startup are pre-vote requests. This is safe because they
// are non-binding and are rejected while a leader is active.
extension RaftNode {
  /// Whether this node has just started and has had no leader contact. Peers may not be listening
  /// yet, so pre-votes are retried quickly.
  var isStarting: Bool { now < startingUntil && leaderContact == startTime }

  /// The time at which to retry a pre-vote at startup. The delay is long enough for a few round
  /// trips, but too short to slow startup noticeably.
  var startupPreVoteRetryTime: Instant { now + settings.heartbeat / 4 }

  /// Abandons this node's startup pre-vote if `candidate` has a lower ID. This avoids a split vote
  /// when both nodes start together. Messages arrive in order, so the candidate's own request
  /// arrives before any pre-vote that it later grants to this node. This node therefore withdraws
  /// before that pre-vote could make it win.
  mutating func yieldStartupElection(to candidate: NodeID) {
    guard isStarting, candidate < id, case .preCandidate = role else { return }
    role = .follower(Follower(leader: nil, deadline: shortElectionDeadline()))
  }
}
