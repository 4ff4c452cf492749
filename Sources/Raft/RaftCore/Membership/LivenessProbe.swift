internal import Determinism
internal import RaftTypes

/// Finds out which members could take part in a commit, before the leader appends a configuration
/// that depends on them.
///
/// A configuration is in force as soon as it is appended (§6), and only a quorum of it can undo it.
/// Recent contact is not enough, because a member may have failed a moment ago: it must answer a
/// heartbeat round that began with the probe. It must also hold what was committed by then, which a
/// member with a full or hung disk does not.
struct LivenessProbe: Hashable, Sendable {
  let round: UInt64
  let commit: LogIndex
  /// Later responses do not count, so that no decision rests on older evidence than this.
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
  mutating func beginProbe() -> LivenessProbe {
    beginRound()
    return LivenessProbe(
      round: role.leadership?.rounds.newest ?? 0, commit: commit,
      deadline: now + settings.electionMost)
  }

  /// Whether `next` could lack a quorum that the configuration in force has.
  func needsProbe(_ next: Membership) -> Bool {
    if next.voters != membership?.voters { return true }
    // When most voters move at once, no quorum can remain, and the operator knows it.
    let moved = movedVoters(in: next)
    return !moved.isEmpty && next.voters.count - moved.count >= Quorum.size(of: next.voters.count)
  }

  /// Whether the members that have passed `probe` are a quorum of `next`.
  func hasLiveQuorum(_ next: Membership, by probe: LivenessProbe) -> Bool {
    guard now < probe.deadline else { return false }
    // A moved voter does not count, because its new address is untested.
    let moved = movedVoters(in: next)
    return Quorum.tally(in: next) { !moved.contains($0) && hasPassed($0, probe) } == .won
  }

  /// The voters of `next` that have not passed `probe`.
  func unavailableVoters(of next: Membership, by probe: LivenessProbe) -> [NodeID] {
    next.members.keys.filter { next.isVoter($0) && !hasPassed($0, probe) }
  }

  private func hasPassed(_ member: NodeID, _ probe: LivenessProbe) -> Bool {
    guard member != id else { return log.durable >= probe.commit }
    // A member with a different disk incarnation is not the voter that the configuration lists.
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
