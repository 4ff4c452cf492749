internal import Determinism
internal import RaftTypes

// The first election after the whole cluster started. Nobody led while the nodes read their disks,
// so they need not wait for an election timeout once more. A voter may have promised something to a
// leader that it does not remember; that time counts from the start of its process (`votesFrom`)
// and is mostly over when its state is loaded.
//
// Only pre-votes are asked for more often. They bind nobody, and are refused while a leader is
// heard.
extension RaftNode {
  /// Whether this node started a moment ago and has heard no leader. Others are starting too and
  /// may not listen yet, so it asks again soon.
  var isStarting: Bool { now < startingUntil && leaderContact == began }

  /// When to ask again: some round trips later, and soon enough for a person not to notice.
  var startRetry: Instant { now + settings.heartbeat / 4 }

  /// Two nodes that start together ask each other at the same moment, and as candidates would split
  /// the votes. The one with the lower id continues. Its request left before its answer, so the
  /// other one has given up before it can count that answer.
  mutating func yieldStart(to candidate: NodeID) {
    guard isStarting, candidate < id, case .preCandidate = role else { return }
    role = .follower(Follower(leader: nil, deadline: earlyPatience()))
  }
}
