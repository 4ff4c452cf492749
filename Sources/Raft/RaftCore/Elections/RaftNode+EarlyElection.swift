internal import Determinism
internal import RaftTypes

// Fast election after a process crash (a deviation from §5.2; see docs/internals/PAPER-MAP.md). The
// kernel closes a dead process's connections immediately, so followers need not wait for an
// election timeout.
//
// Normally, a new leader is elected only after a majority has had no leader contact for an election
// timeout. An early election relaxes that rule. Log safety does not depend on it, but leader leases
// do. A new leader therefore records when its voters last had contact with an earlier leader
// (`LeaderState.lastLeaderContact`), and uses its own lease only after all earlier leaders' leases
// have expired. Nodes with lease reads enabled never start an early election.
extension RaftNode {
  /// Schedules an early election if the closed connection was the leader's. Called after all
  /// messages on that connection were delivered.
  mutating func handleConnectionLoss(to peer: NodeID) {
    guard !settings.leaseReads, case .follower(let follower) = role, follower.leader == peer
    else { return }
    role.follower?.lostLeaderConnection = true
    // A candidate votes for itself, and lease reads may have been enabled before the restart.
    let campaignTime = max(now, earliestVoteTime) + campaignDelay(after: peer)
    role.follower?.deadline = min(follower.deadline, campaignTime)
  }

  /// Whether the election was triggered by losing the leader's connection, before the election
  /// timeout expired.
  var isEarlyElection: Bool {
    switch role {
    case .follower(let follower):
      follower.lostLeaderConnection && now < leaderContact + settings.minElectionTimeout
    case .preCandidate(let campaign), .candidate(let campaign):
      campaign.isEarly && now < leaderContact + settings.minElectionTimeout
    case .leader: false
    }
  }

  /// The delay before this node campaigns after losing the leader. Voters start in ID order, a
  /// fifth of a heartbeat interval apart (a round trip plus a disk sync), so that the first can win
  /// before the second starts.
  private func campaignDelay(after leader: NodeID) -> TimeSpan {
    let others = membership?.voters.filter { $0 != leader } ?? []
    let rank = UInt64(others.firstIndex(of: id) ?? 0)
    return settings.heartbeat * (avoided.contains(id) ? rank + 10 : rank) / 5
  }

  /// When to retry the pre-vote after losing the leader's connection. The delay is short, because
  /// other voters may detect the loss only a moment later.
  var earlyPreVoteRetryTime: Instant { now + settings.heartbeat / 10 }

  /// Returns a random election deadline one to two heartbeat intervals away, so that a split vote
  /// in an early election does not cost a full election timeout.
  mutating func shortElectionDeadline() -> Instant {
    now + random.span(from: settings.heartbeat, to: settings.heartbeat * 2)
  }
}
