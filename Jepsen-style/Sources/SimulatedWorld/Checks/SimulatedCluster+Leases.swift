internal import Determinism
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
    // Check the lease only under a committed configuration. While the membership is changing, the
    // previous voters may have confirmed the lease.
    guard let core = node.process?.replica.state.core, let membership = core.membership,
      let configured = core.configurations.effectiveIndex, configured <= view.commit
    else { return }
    for voterSet in membership.voterSets {
      guard let confirmedAt = node.contacts.lastConfirmedRoundTime(by: voterSet, for: node.id)
      else { continue }
      guard from <= node.clock.local(confirmedAt) else {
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
    // Voters report elapsed time by their own clocks, so this check needs bounded drift.
    guard isClockDriftBounded, let core = node.process?.replica.state.core,
      case .leader(let leadership) = core.role, let membership = core.membership
    else { return }
    for voterSet in membership.voterSets {
      let coveredVoters = nodes.filter { voter in
        guard voterSet.contains(voter.id), voter.hasVoted(for: node.id, in: view.term) else {
          return false
        }
        // Ignore the voter's contact with leaders of this or a later term. Such contact is possible
        // because a paused candidate may count its votes after the voters have started following a
        // newer leader.
        guard let contact = voter.contacts.lastLeaderContact, contact.term < view.term else {
          return true
        }
        return node.clock.local(voter.clock.simulationTime(contact.at)) <= leadership.heard
          + Self.rounding
      }
      guard coveredVoters.count > voterSet.count / 2 else {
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
