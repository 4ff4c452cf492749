internal import Determinism
internal import RaftTypes

// How a leader's term begins and ends.
extension RaftNode {
  /// Becomes leader. The first entry of the term makes everything before it committable (§5.4.2,
  /// §8).
  ///
  /// - Parameter heard: see `Leadership.heard`.
  mutating func lead(heard: Instant) {
    guard let membership else { return }
    let next = log.last.index.next
    let progress = SortedMap(
      membership.members.filter { $0.0 != id }.map { ($0.0, Progress(of: $0.1, next: next)) })
    leaderContact = now
    disks = SortedMap()
    role = .leader(
      Shared(Leadership(termStart: next, heard: heard, progress: progress, at: now)))
    appendOwn([Proposal(ticket: 0, payload: .termStart(claim: claim))], logTime, announce: false)
    beginRound()
  }

  /// Stops leading: gives up the lease and the address first, then answers everybody who waits. The
  /// caller sets the next role.
  mutating func resign() {
    guard case .leader(let leadership) = role else { return }
    effects.relinquish = true
    leaseFrom = nil
    farewell = nil
    // Sends that this turn asked for would leave in a term that this node does not lead.
    effects.snapshotSends = []
    // This node was the leader until now, so a leader was heard now.
    leaderContact = now
    for origin in leadership.reads.all { refuse(origin, .notLeader) }
    rejectPendingChange(.notLeader)
    switch leadership.transfer {
    case .none: break
    case .catchingUp(_, _, let parked), .parting(_, _, let parked):
      refuse(parked, .notLeader)
      effects.transfer = .abandoned
    case .handedOver(let target, _, let parked):
      refuse(parked, .notLeader)
      effects.transfer = .handedOver(to: target)
    }
  }

  func isMember(_ peer: NodeID) -> Bool { membership?.members[peer] != nil }

  mutating func refuse(_ proposals: [Proposal], _ reason: Refusal) {
    for proposal in proposals {
      effects.refusedProposals.append(Refused(ticket: proposal.ticket, reason: reason))
    }
  }
}
