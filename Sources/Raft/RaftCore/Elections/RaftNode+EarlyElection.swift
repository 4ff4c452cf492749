internal import Determinism
internal import RaftTypes

// Fast election after a process crash (a deviation from §5.2; see docs/internals/PAPER-MAP.md). The
// kernel closes a dead process's connections immediately, so followers need not wait for an
// election timeout.
//
// This relaxes the rule that a new leader is elected only after a majority has had no leader
// contact for an election timeout. Log safety does not need that rule, but leases do. A leader
// therefore tracks its voters' last contact with an earlier leader
// (`LeaderState.lastLeaderContact`) and uses its own lease only after all earlier leases have
// expired. Nodes with lease reads enabled do not use this path.
extension RaftNode {
  /// The connection from `peer` has ended, after all its messages were delivered.
  mutating func handleConnectionLoss(to peer: NodeID) {
    guard !settings.leaseReads, case .follower(let follower) = role, follower.leader == peer
    else { return }
    role.follower?.lostLeaderConnection = true
    let first = now + campaignDelay(after: peer)
    role.follower?.deadline = min(follower.deadline, first)
  }

  /// Whether this node campaigns because a connection broke, and not because the leader was silent.
  var isEarly: Bool {
    switch role {
    case .follower(let follower):
      follower.lostLeaderConnection && now < leaderContact + settings.electionLeast
    case .preCandidate(let campaign), .candidate(let campaign):
      campaign.isEarly && now < leaderContact + settings.electionLeast
    case .leader: false
    }
  }

  /// Staggers campaigns so that the first voter wins before the second starts. Each gets a fifth of
  /// a heartbeat interval, enough for a round trip and a sync.
  private func campaignDelay(after leader: NodeID) -> TimeSpan {
    let others = membership?.voters.filter { $0 != leader } ?? []
    let rank = UInt64(others.firstIndex(of: id) ?? 0)
    return settings.heartbeat * rank / 5
  }

  /// When to ask for early pre-votes again: another voter may notice the broken connection a moment
  /// later.
  var earlyRetry: Instant { now + settings.heartbeat / 10 }

  /// How long an early candidate waits for votes. It is short, because a collision would otherwise
  /// cost the election timeout that this path saves.
  mutating func earlyTimeout() -> Instant {
    now + random.span(from: settings.heartbeat, to: settings.heartbeat * 2)
  }
}
