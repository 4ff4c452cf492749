internal import Determinism
internal import RaftTypes

// The fast path after a process crashed (deviation from §5.2: docs/internals/PAPER-MAP.md). When a
// process dies, its kernel closes its connections at once, so a follower need not wait for an
// election timeout.
//
// It loosens the rule that a new leader exists only after a majority has not heard the old one for
// an election timeout. The log's safety does not need that rule, but a lease does. So a leader
// knows when its voters last heard an older one (`Leadership.heard`), and uses a lease of its own
// only when every older one is over. A node that offers lease reads keeps the rule.
extension RaftNode {
  /// The connection from `peer` has ended, after all its messages were delivered.
  mutating func loseConnection(to peer: NodeID) {
    guard !settings.leaseReads, case .follower(let follower) = role, follower.leader == peer
    else { return }
    role.follower?.isForsaken = true
    let first = now + turn(after: peer)
    role.follower?.deadline = min(follower.deadline, first)
  }

  /// Whether this node campaigns because a connection broke, and not because the leader was silent.
  var isEarly: Bool {
    switch role {
    case .follower(let follower):
      follower.isForsaken && now < leaderContact + settings.electionLeast
    case .preCandidate(let campaign), .candidate(let campaign):
      campaign.isEarly && now < leaderContact + settings.electionLeast
    case .leader: false
    }
  }

  /// How long this node waits so that voters campaign one after the other, and the first has won
  /// before the second asks: a fifth of a heartbeat each, enough for a round trip and a sync.
  private func turn(after leader: NodeID) -> TimeSpan {
    let others = membership?.voters.filter { $0 != leader } ?? []
    let rank = UInt64(others.firstIndex(of: id) ?? 0)
    return settings.heartbeat * rank / 5
  }

  /// When to ask for early pre-votes again: another voter may notice the broken connection a moment
  /// later.
  var earlyRetry: Instant { now + settings.heartbeat / 10 }

  /// How long an early candidate waits for votes. It is short, because a collision would otherwise
  /// cost the election timeout that this path saves.
  mutating func earlyPatience() -> Instant {
    now + dice.span(from: settings.heartbeat, to: settings.heartbeat * 2)
  }
}
