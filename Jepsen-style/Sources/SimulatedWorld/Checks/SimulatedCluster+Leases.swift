internal import Determinism
internal import Exemptions
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks the leader lease rules that keep the virtual IP on a single node. Each rule is checked
// directly, because violating one only rarely results in two nodes holding the address.
extension SimulatedCluster {
  func checkLeases(_ node: SimulatedNode, _ old: ObservedNodeState, _ view: ObservedNodeState)
    throws(SimulationViolation)
  {
    guard view.isLeader else { return }
    if let from = view.leaseFrom, from != old.leaseFrom { try checkLease(node, view, from) }
    if !old.isLeader || view.term != old.term { try checkPreviousLeaderContact(node, view) }
  }

  /// Checks that a lease starts when the acknowledged heartbeat round was sent, not when the
  /// responses arrived (§6.4.1, pitfall 19).
  private func checkLease(
    _ node: SimulatedNode, _ view: ObservedNodeState, _ from: Instant
  ) throws(SimulationViolation) {
    guard let core = node.process?.replica.state.core, let membership = core.membership,
      let configured = core.configurations.effectiveIndex
    else { return }
    for voterSet in membership.voterSets {
      guard let confirmedAt = node.contacts.lastConfirmedRoundTime(by: voterSet, for: node.id)
      else { continue }
      guard from <= node.clock.local(confirmedAt) else {
        if configured > view.commit { return exempt(.confirmedByFormerVoters) }
        throw SimulationViolation(
          "\(node.id) in \(view.term) counts its lease from later than it asked")
      }
    }
  }

  /// Checks a new leader's estimate of when its voters last heard from a previous leader. The
  /// estimate must not be too early, because the previous leader's lease may have been renewed at
  /// that time (pitfall 20).
  private func checkPreviousLeaderContact(_ node: SimulatedNode, _ view: ObservedNodeState)
    throws(SimulationViolation)
  {
    guard let core = node.process?.replica.state.core,
      case .leader(let leadership) = core.role, let membership = core.membership
    else { return }
    for voterSet in membership.voterSets {
      let voters = nodes.filter {
        voterSet.contains($0.id) && $0.hasVoted(for: node.id, in: view.term)
      }
      let uncovered = voters.compactMap { voter -> Term? in
        guard let contact = voter.contacts.lastLeaderContact else { return nil }
        let lastLeaderContact = node.clock.local(voter.clock.simulationTime(contact.at))
        return lastLeaderContact <= leadership.lastLeaderContact + Self.rounding
          ? nil : contact.term
      }
      if voters.count - uncovered.count > voterSet.count / 2 { continue }
      // A paused candidate may count its votes after the voters have followed a newer leader.
      if voters.count - uncovered.count(where: { $0 < view.term }) > voterSet.count / 2 {
        exempt(.candidateWinsPastTerm)
      } else if !isClockDriftBounded {
        exempt(.leaderContactUnderClockDrift)
      } else {
        throw SimulationViolation(
          "\(node.id) leads \(view.term) and forgets whom its voters of \(voterSet) have heard")
      }
    }
  }

  private static var rounding: TimeSpan { .microseconds(1) }

  /// Checks that a restarted node does not reuse the IDs of client requests that it forwarded to
  /// the leader. Otherwise a late response to an old request could complete a new one (pitfall 60).
  func checkForwardedCallID(_ node: SimulatedNode, _ frame: PeerFrame) throws(SimulationViolation) {
    guard case .forward(let call) = frame else { return }
    guard let runID = node.forwarded.updateValue(node.runID, forKey: call.id), runID != node.runID
    else { return }
    throw SimulationViolation(
      "\(node.id) names a forwarded call as it named one of an earlier life")
  }
}
