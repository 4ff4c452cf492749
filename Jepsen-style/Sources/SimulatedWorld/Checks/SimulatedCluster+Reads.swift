internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

// Safety checks for linearizable reads and lease reads.
extension SimulatedCluster {
  /// Checks that a leader serves a linearizable read only after a majority has acknowledged a
  /// heartbeat of the leader's term. That heartbeat must have been sent no earlier than the
  /// event-loop iteration in which the read arrived (Raft dissertation §6.4, pitfall 17).
  func checkRead(of client: Int, _ attempt: UInt64, by node: SimulatedNode)
    throws(SimulationViolation)
  {
    guard let view = node.process?.view, view.isLeader, !clients[client].usesLeaseReads,
      clients[client].attempt == attempt, let arrival = clients[client].arrivalAtLeader,
      arrival.term == view.term,
      let configured = node.process?.replica.state.core.configurations.effectiveIndex,
      let membership = node.process?.replica.state.core.membership
    else { return }
    for voterSet in [membership.voters] + (membership.outgoing.map { [$0] } ?? []) {
      guard let confirmedAt = node.contacts.lastConfirmedRoundTime(by: voterSet, for: node.id)
      else { continue }
      guard confirmedAt >= arrival.at else {
        if configured > view.commit { return exempt(.confirmedByFormerVoters) }
        throw SimulationViolation(
          "\(node.id) in \(view.term) answers a read that no later round proves")
      }
    }
  }

  /// Checks that no node leads a later term while an older leader may still serve lease reads
  /// (§6.4.1, pitfalls 19, 20, 66).
  func checkLeaseReads(_ node: SimulatedNode, _ old: ObservedNodeState, _ view: ObservedNodeState)
    throws(SimulationViolation)
  {
    if view.isLeader, view.term > old.term || !old.isLeader { try checkOlderLeases(node, view) }
    guard view.leaseReads > old.leaseReads else { return }
    reach(.leaseRead, times: Int(view.leaseReads - old.leaseReads))
    let other = nodes.first { other in
      other.process.map { $0.view.isLeader && $0.view.term > old.term } ?? false
    }
    guard let other else { return }
    throw SimulationViolation(
      "\(node.id) answers from a lease in \(old.term), and \(other.id) leads later")
  }

  // Checks that no leader of an earlier term still has a valid lease. Such a lease is a violation
  // even if no client reads from that leader.
  private func checkOlderLeases(_ node: SimulatedNode, _ view: ObservedNodeState)
    throws(SimulationViolation)
  {
    guard parameters.leaseReads != .none else { return }
    for other in nodes {
      guard let process = other.process, process.view.isLeader, process.view.term < view.term,
        let until = process.replica.state.core.leaseReadsUntil, other.clock.local(now) < until
      else { continue }
      throw SimulationViolation(
        "\(node.id) leads \(view.term), and \(other.id) may still read from a lease")
    }
  }
}
