internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica
internal import VirtualIP

// Simulates how each node's vipguard helper and kernel add and remove the virtual IP (VIP), and
// checks that two nodes never hold it at once.
extension SimulatedCluster {
  func perform(_ action: VIPHostAction, by node: SimulatedNode) throws(SimulationViolation) {
    note("\(node.id)", "address \(action)")
    switch action {
    case .claim(let term, let until): claim(term, until, by: node)
    case .renew(let term, let until):
      segment.renew(node.nodeIndex, in: term, until: kernelExpiry(of: until, on: node))
      try checkHolders(node)
    case .release:
      if !fencesStayOpen { segment.close(node.nodeIndex) }
      resetVIPConnections(at: node.nodeIndex)
    case .probe, .announce, .tickle: break
    }
  }

  private func claim(_ term: Term, _ until: Instant, by node: SimulatedNode) {
    node.claimed = term
    guard parameters.hasGuards else {
      let isFree = segment.holders(at: now).allSatisfy { $0 == node.nodeIndex }
      if isFree { segment.open(node.nodeIndex, in: term, until: .distantFuture) }
      return enqueue(.address(isFree ? .claimed(term) : .refused(term, .busy)), to: node)
    }
    // Occasionally use a long delay, to simulate the vipguard helper being suspended between
    // checking the lease deadline and adding the address.
    let maxDelay: TimeSpan =
      network.random.chance(1, in: 16) ? .milliseconds(500) : .milliseconds(3)
    schedule(
      .claimCompletes(node.nodeIndex, runID: node.runID, term, until: until),
      in: network.random.span(from: .microseconds(100), to: maxDelay))
  }

  /// Completes a delayed request to add the VIP to the node, unless the request was superseded or
  /// its lease has expired meanwhile.
  func completeClaim(_ node: SimulatedNode, _ term: Term, until: Instant)
    throws(SimulationViolation)
  {
    guard node.claimed == term else { return }
    node.claimed = nil
    guard node.clock.local(now) < until else {
      return enqueue(.address(.refused(term, .busy)), to: node)
    }
    segment.open(node.nodeIndex, in: term, until: kernelExpiry(of: until, on: node))
    note("\(node.id)", "answers for the address in \(term)")
    try checkHolders(node)
    enqueue(.address(.claimed(term)), to: node)
  }

  // Returns the simulation time at which the node's kernel stops accepting VIP traffic. If the host
  // enforces the VIP lease with a firewall rule, this happens when the node's clock reaches
  // `until`. If it relies on the kernel's address lifetime, this happens 2 to 3.2 s from now.
  func kernelExpiry(of until: Instant, on node: SimulatedNode) -> Instant {
    if fencesStayOpen { return .distantFuture }
    return node.addressLeasePolicy?.tier == .lifetime
      ? now + network.random.span(from: .seconds(2), to: .milliseconds(3200))
      : node.clock.simulationTime(until)
  }

  /// Releases a crashed node's VIP. A loopback VIP is only a listening socket, which closes with
  /// the process. A VIP on an interface is removed by the vipguard helper, which then notifies the
  /// peers. If the helper died too, the kernel expires the VIP later.
  func releaseOrphanedAddress(at node: SimulatedNode, by crashKind: CrashKind) {
    node.claimed = nil
    guard !fencesStayOpen, let held = segment.term(of: node.nodeIndex, at: now) else { return }
    let isGuardLost =
      parameters.hasGuards && crashKind == .process && network.random.chance(1, in: 4)
    guard !isGuardLost else { return statistics.faults.add(.guardLoss) }
    segment.close(node.nodeIndex)
    if parameters.hasGuards, crashKind == .process { sendReleaseNotice(of: node, held) }
  }

  private func sendReleaseNotice(of node: SimulatedNode, _ term: Term) {
    for peer in nodes where peer !== node && network.random.chance(9, in: 10) {
      schedule(
        .releaseNotice(from: node.nodeIndex, to: peer.nodeIndex, runID: peer.runID, term),
        in: network.delay())
    }
  }

  /// Checks that the VIP has at most one holder, provided that clock drift is within bounds.
  func checkHolders(_ node: SimulatedNode) throws(SimulationViolation) {
    let holders = segment.holders(at: now)
    guard holders.count > 1, isClockDriftBounded else { return }
    if allowsMultipleHolders {
      statistics.rivalHolders += 1
      return
    }
    throw SimulationViolation(
      "two holders of the address: \(holders.map { nodes[$0].id }), the newest is \(node.id)")
  }

  /// Whether every boot clock drifts by at most 1 %, as leases assume (`TimeSpan.stretched`). More
  /// drift may cause two VIP holders, but never two leaders in a term.
  var isClockDriftBounded: Bool { nodes.allSatisfy { abs($0.clock.drift) <= 10_000 } }

  func isWitness(_ node: SimulatedNode) -> Bool { node.nodeIndex == parameters.witness }

  /// Whether the leader, and no other node, holds the VIP. A witness never holds the VIP, so if the
  /// leader is a witness, this is true only if no other voter is running.
  var isAddressSettled: Bool {
    if fencesStayOpen { return true }
    guard let leader else { return false }
    if isWitness(leader) {
      return !nodes.contains { $0 !== leader && $0.isUp && membership?.isVoter($0.id) == true }
    }
    return segment.holders(at: now) == [leader.nodeIndex]
      && leader.process?.view.holdsAddress == true
  }
}
