internal import Determinism
internal import RaftTypes

// Becoming leader and stepping down.
extension RaftNode {
  /// Becomes leader. The first entry of the term makes all earlier entries committable (§5.4.2,
  /// §8).
  ///
  /// - Parameter lastLeaderContact: The voters' most recent contact with an earlier leader.
  mutating func becomeLeader(lastLeaderContact: Instant) {
    guard let membership else { return }
    let next = log.last.index.next
    let progress = SortedMap(
      membership.members.filter { $0.0 != id }.map { ($0.0, Progress(of: $0.1, next: next)) })
    leaderContact = now
    changedDisks = SortedMap()
    role = .leader(
      CopyOnWriteBox(
        LeaderState(
          termStart: next, lastLeaderContact: lastLeaderContact, progress: progress, at: now)))
    appendAsLeader(
      [Proposal(ticket: 0, payload: .termStart(claim: claim))], logTime, announce: false)
    beginRound()
  }

  /// Releases the lease and the virtual IP, then rejects all pending requests. The caller sets the
  /// next role.
  mutating func stepDown() {
    guard case .leader(let leadership) = role else { return }
    effects.relinquish = true
    leaseFrom = nil
    releaseNotice = nil
    // Drop queued snapshot sends, which would otherwise go out in a term that this node does not
    // lead.
    effects.snapshotSends = []
    // This node was the leader until now, so record now as the last time that a leader was active.
    leaderContact = now
    for origin in leadership.reads.all { reject(origin, .notLeader) }
    rejectPendingChange(.notLeader)
    switch leadership.transfer {
    case .none: break
    case .catchingUp(_, _, let parked), .releasingAddress(_, _, let parked):
      reject(parked, .notLeader)
      effects.transfer = .abandoned
    case .handedOver(let target, _, let parked):
      reject(parked, .notLeader)
      effects.transfer = .handedOver(to: target)
    }
  }

  func isMember(_ peer: NodeID) -> Bool { membership?.members[peer] != nil }

  mutating func reject(_ proposals: [Proposal], _ reason: RejectionReason) {
    for proposal in proposals {
      effects.rejectedProposals.append(RejectedRequest(ticket: proposal.ticket, reason: reason))
    }
  }
}
