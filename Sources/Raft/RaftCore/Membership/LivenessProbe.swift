internal import Determinism
package import RaftTypes

/// Checks which members can acknowledge entries, before the leader appends a configuration that
/// depends on them, or hands over to one of them.
///
/// A configuration takes effect as soon as it is appended (§6), and undoing it requires a quorum of
/// that new configuration. Recent contact with a member is not enough evidence, because the member
/// may have just failed. To pass, a member must acknowledge a heartbeat sent since the probe began.
/// It must also have stored all entries that were committed when the probe began, which rules out a
/// full or hung disk.
package struct LivenessProbe: Hashable, Sendable {
  let round: UInt64
  let commit: LogIndex
  /// When the probe expires, so that no membership change is based on stale liveness information.
  let deadline: Instant
}

/// A membership change that is waiting for its liveness probe.
struct PendingMembershipChange: Hashable, Sendable {
  let next: Membership
  let requestID: RequestID
  let probe: LivenessProbe
}

extension RaftNode {
  /// - Precondition: this node leads.
  package mutating func beginProbe() -> LivenessProbe {
    beginRound()
    return LivenessProbe(
      round: role.leadership?.rounds.newest ?? 0, commit: commit,
      deadline: now + settings.maxElectionTimeout)
  }

  /// Whether switching to `next` could lose quorum, so that the liveness of its voters must be
  /// checked first.
  func needsProbe(_ next: Membership) -> Bool {
    if next.voters != membership?.voters { return true }
    // When voters change their addresses, probe only if the remaining voters are enough for a
    // quorum. If they are too few, the probe could never pass, because a voter with a new address
    // does not count as live. The operator is then assumed to expect the outage.
    let moved = movedVoters(in: next)
    return !moved.isEmpty && next.voters.count - moved.count >= Quorum.size(of: next.voters.count)
  }

  /// Whether the members that have passed `probe` are a quorum of `next`.
  func hasLiveQuorum(_ next: Membership, by probe: LivenessProbe) -> Bool {
    guard now < probe.deadline else { return false }
    // A voter whose address changes does not count as live, because its new address is untested.
    let moved = movedVoters(in: next)
    return Quorum.tally(in: next) { !moved.contains($0) && hasPassed($0, probe) } == .won
  }

  /// The voters of `next` that have not passed `probe`.
  func unavailableVoters(of next: Membership, by probe: LivenessProbe) -> [NodeID] {
    next.members.keys.filter { next.isVoter($0) && !hasPassed($0, probe) }
  }

  package func hasPassed(_ member: NodeID, _ probe: LivenessProbe) -> Bool {
    guard member != id else { return log.durable >= probe.commit }
    // A member whose disk was replaced cannot pass, because the configuration identifies a voter by
    // both its node ID and its disk.
    guard changedDisks[member] == nil, let progress = role.leadership?.progress[member] else {
      return false
    }
    return progress.round >= probe.round && progress.match >= probe.commit
      && !progress.isUnconfirmed
  }

  private func movedVoters(in next: Membership) -> [NodeID] {
    next.voters.filter { next.members[$0]?.peerAddress != membership?.members[$0]?.peerAddress }
  }
}
