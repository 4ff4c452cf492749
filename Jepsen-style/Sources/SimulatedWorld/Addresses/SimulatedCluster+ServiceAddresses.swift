internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

// The operator of the service addresses, and the check of *Healing*: once faults end, every address
// is served and every host is a standby again.
extension SimulatedCluster {
  var managedService: ServiceAddress? {
    parameters.hasServiceOptions ? serviceAddresses.first : nil
  }
  var hookedService: ServiceAddress? { parameters.hasServiceOptions ? serviceAddresses[1] : nil }

  /// Defines any missing service address. Once all exist, randomly moves addresses, drains nodes or
  /// injects failures.
  func runOperatorAction() {
    schedule(.operator, in: clientRandom.span(from: .milliseconds(50), to: .seconds(1)))
    guard let leader, let table = leader.process?.replica.state.store.services else { return }
    if operateElectedAddresses(table) { return }
    let missing = serviceAddresses.filter { table.entries[$0.address] == nil }
    guard missing.isEmpty, isSafetyPhase else {
      for service in missing { change(.define(service)) }
      guard !isSafetyPhase else { return }
      for node in table.drained { change(.drain(node, false)) }
      excludeDeadNodesFromFirstTakeover(table)
      endPins(table)
      return
    }
    if parameters.pinsAddresses, clientRandom.chance(1, in: 4) {
      return togglePin(of: serviceAddresses.pick(&clientRandom).address)
    }
    // A wrong status shows only on an address that stays in place for several seconds.
    if parameters.examinesHosts, clientRandom.chance(2, in: 3) { return }
    let (node, address) = (nodes.pick(&clientRandom), serviceAddresses.pick(&clientRandom).address)
    switch clientRandom.below(parameters.hasServiceOptions ? 16 : 8) {
    case 0...3: toggleHealth(of: address, at: node)
    case 4...5: change(.move(address, to: node.id))
    case 6: change(.drain(node.id, !table.drained.contains(node.id)))
    case 7: killGuard(of: node)
    case 8...9: node.host?.programs.isHookBroken.toggle()
    case 10...11: splitGroup()
    case _: redefineAtRandom()
    }
  }

  /// A unit's first takeover waits for every node that may run it. Status tells the operator to
  /// list only the others if one stays down.
  private func excludeDeadNodesFromFirstTakeover(_ table: ServiceAddressTable) {
    guard let address = managedService?.address, let entry = table.entries[address] else { return }
    let isWaiting =
      entry.hold == nil && entry.past.isEmpty && nodes.contains(where: \.isPermanentlyDown)
    var service = entry.service
    service.nodes = isWaiting ? nodes.filter { !$0.isPermanentlyDown }.map(\.id) : []
    guard service != entry.service else { return }
    if isWaiting { exempt(.firstTakeoverAwaitsDeadNode) }
    change(.define(service))
  }

  /// Tries to define one IP of an existing address group as a separate service address, which the
  /// cluster must reject.
  private func splitGroup() {
    guard var service = managedService, let member = service.options.group.popLast() else { return }
    if clientRandom.chance(1, in: 2) { change(.define(service)) }
    change(.define(ServiceAddress(member, name: "split", policy: .spread)))
  }

  func change(_ operation: ServiceAddressOperation) {
    guard let leader else { return }
    note("!!", "operator: \(operation)")
    _ = sendOperatorRequest(leader, .write(Command(.service(operation)).encoded()[...]))
  }

  func toggleHealth(of address: IPAddress, at node: SimulatedNode) {
    guard let programs = node.host?.programs,
      let probe = (serviceAddresses + parameters.electedAddresses).first(where: {
        $0.address == address
      })?.check?.probe
    else { return }
    let fails = !programs.failingChecks.contains(probe)
    note("!!", "the check of \(address) on \(node.id) \(fails ? "fails" : "passes")")
    programs.failingChecks = programs.failingChecks.filter { $0 != probe } + (fails ? [probe] : [])
  }

  private func holders(of address: IPAddress) -> [NodeID] {
    (fleet?.holders(of: address) ?? []).map { nodes[$0].id }
  }

  // MARK: Liveness

  /// Makes all health checks pass, and waits for the reports to reach the leader.
  func healServices() throws(SimulationViolation) {
    guard parameters.services > 0 else { return }
    repairHooks()
    for node in nodes { node.host?.programs.failingChecks = [] }
    try run(until: now + settings.maxElectionTimeout * 2 + SwarmConfiguration.checkInterval)
  }

  /// Repairs the hook everywhere but on the holder, so that a failing one must move the address.
  private func repairHooks() {
    guard let address = hookedService?.address else { return }
    let holder = holders(of: address).first
    let hasOthers = nodes.contains { $0.id != holder && canServe($0.id) }
    for node in nodes where node.id != holder || !hasOthers {
      node.host?.programs.isHookBroken = false
    }
  }

  /// Changes the leader in the middle of a service address move, which random faults almost never
  /// do.
  ///
  /// The holder's guard is killed, so the leader revokes the address and the host cannot confirm
  /// the release. Before the lease expires, the guard returns and leadership is transferred. The
  /// new leader must finish the revocation.
  /// - Returns: Whether the scenario ran.
  func interruptMove() throws(SimulationViolation) -> Bool {
    guard parameters.services > 0, clientRandom.chance(1, in: 2), let leader else { return false }
    let address = serviceAddresses.pick(&clientRandom).address
    let assignment = { leader.process?.replica.state.store.services.entries[address]?.hold }
    guard let holder = assignment().map({ node($0.node) }), holder.isUp else { return false }
    killGuard(of: holder, for: .milliseconds(20))
    try run(until: now + settings.minElectionTimeout) { assignment()?.isRevoked == true }
    if assignment()?.isRevoked == true, sendOperatorRequest(leader, .transferLeadership(to: nil)) {
      reach(.moveInterrupted)
    }
    try run(until: now + settings.maxElectionTimeout * 2)
    return true
  }

  /// Whether every service address is held by the node to which the replicated state assigns it,
  /// and by no other node. An address may stay unassigned if too few nodes are available.
  var areServicesSettled: Bool {
    guard parameters.services > 0 else { return true }
    guard let table = leader?.process?.replica.state.store.services, table.drained.isEmpty else {
      return false
    }
    // Require the leader to have applied its whole log, because an unapplied entry may move an
    // address.
    guard leader?.process?.replica.state.core.log.last.index == leader?.process?.view.applied else {
      return false
    }
    let servers = nodes.count { canServe($0.id) }
    guard areHostsHealthy, servers == 0 || areElectionsSettled(table) else { return false }
    return serviceAddresses.allSatisfy { service in
      guard let entry = table.entries[service.address] else { return false }
      // If no node can hold addresses, there is nothing to wait for.
      guard servers > 0 else { return true }
      guard let assignment = entry.hold else {
        return service.policy == .pool && servers < 2
          && nodes.allSatisfy { !canServe($0.id) || isPooled(service, at: $0.id, table) }
      }
      let isTogether = entry.service.addresses.allSatisfy { holders(of: $0) == [assignment.node] }
      guard entry.service.nodes.isEmpty, assignment.retired == nil, assignment.pin == nil,
        isHookSettled(service, assignment)
      else { return false }
      // The address is not settled while an operator has asked to move it to a node that is able to
      // take it.
      let isMovePending =
        entry.requestedHolder.map { canServe($0) && !isPooled(service, at: $0, table) } ?? false
      guard !isMovePending, fleet?.isReachable(service.address) == true else { return false }
      let satisfiesPolicy =
        service.policy != .leader || assignment.node == leader?.id || leader.map(isWitness) == true
      // `canServe` below also requires that the holder is still a cluster member. Holding the
      // address does not prove that, because a removed node keeps its addresses until their leases
      // expire.
      let held = node(assignment.node).process?.replica.heldServiceAddresses ?? []
      return satisfiesPolicy && !assignment.isRevoked && canServe(assignment.node)
        && isTogether && held.contains(service.address)
    }
  }

  /// Whether status calls every host healthy for every address, unless its hook is broken.
  private var areHostsHealthy: Bool {
    let candidates = leader?.process?.replica.serviceOverview?.candidates ?? []
    return nodes.filter { canServe($0.id) }.allSatisfy { node in
      let health = candidates.first { $0.node == node.id }?.health
      return serviceAddresses.allSatisfy {
        health?[$0.address]?.state == .healthy
          || $0.hook != nil && node.host?.programs.isHookBroken == true
      }
    }
  }

  /// Whether the claim hook has succeeded on the holder, and been undone on the other hosts.
  private func isHookSettled(_ service: ServiceAddress, _ assignment: AddressAssignment) -> Bool {
    let servers = nodes.filter { canServe($0.id) }
    guard service.hook != nil, servers.contains(where: { $0.host?.programs.isHookBroken == false })
    else { return true }
    return servers.allSatisfy {
      // A pinned hold gets new numbers without running its hook again.
      if $0.id == assignment.node, parameters.pinsAddresses {
        let claim = $0.host?.programs.latestClaim(of: service.address)
        return claim != nil && $0.host?.programs.hookedAssignment == claim
      }
      return $0.host?.programs.hookedAssignment
        == ($0.id == assignment.node ? assignment.number : nil)
    }
  }

  func canServe(_ id: NodeID) -> Bool {
    node(id).isUp && !isWitness(node(id)) && membership?.members[id] != nil
  }

  /// Whether a node has another address of the same pool, and so cannot take this one.
  private func isPooled(
    _ service: ServiceAddress, at node: NodeID, _ table: ServiceAddressTable
  ) -> Bool {
    service.policy == .pool
      && table.entries.values.contains {
        $0.service.name == service.name && $0.service.address != service.address
          && $0.hold?.node == node
      }
  }

  func traceServiceAddresses() {
    guard let table = leader?.process?.replica.state.store.services else { return }
    for entry in table.entries.values {
      let address = entry.service.address
      let holders = holders(of: address)
      let assignment = entry.hold.map { "\($0.number) of \($0.node), recalled: \($0.isRevoked)" }
      note(
        "!!",
        "\(address): \(assignment ?? "free"), requested \(entry.requestedHolder?.number ?? 0), "
          + "at \(holders)"
      )
    }
    for candidate in leader?.process?.replica.serviceOverview?.candidates ?? [] {
      for (address, health) in candidate.health where health.state != .healthy {
        note("!!", "\(address) is \(health.state) on \(candidate.node): \(health.remark)")
      }
    }
    note("!!", "drained: \(table.drained)")
  }

  /// Makes the host's health check alternate between failing and passing.
  private func flapChecks(at node: SimulatedNode) throws(SimulationViolation) {
    node.host?.programs.flaps = true
    defer { node.host?.programs.flaps = false }
    try run(until: now + max(settings.maxElectionTimeout * 3, SwarmConfiguration.checkInterval * 3))
  }

  /// Excessive drift can give a balancer two holders, which misdirects the replies to the new one's
  /// backend checks until its next announcement. They time out later, and rightly move the address.
  private func mayFailBackendChecks(_ service: ServiceAddress) -> Bool {
    guard !isClockDriftBounded, !service.options.balancers.isEmpty,
      let overlappedAt = fleet?.overlappedAt[service.address]
    else { return false }
    return now < overlappedAt + .seconds(3)
  }

  /// Checks that a flapping health check does not move any address.
  func checkAddressesAreStable() throws(SimulationViolation) {
    guard parameters.services > 0 else { return }
    guard let leader, let term = leader.process?.view.term else {
      return exempt(.noLeaderAtStartOfCheck)
    }
    let excused = serviceAddresses.filter(mayFailBackendChecks).map(\.address)
    let entries = { leader.process?.replica.state.store.services.entries }
    let before = entries()
    try flapChecks(at: leader)
    guard self.leader === leader, leader.process?.view.term == term, let before,
      let after = entries()
    else { return exempt(.leaderChangedDuringCheck) }
    for address in Array(before.keys) + Array(after.keys)
    where before[address]?.hold?.number != after[address]?.hold?.number {
      if excused.contains(address) {
        exempt(.backendChecksAfterOverlap)
      } else if after[address]?.hold == nil, !nodes.contains(where: { canServe($0.id) }) {
        exempt(.assignmentsExpireBesideWitness)
      } else {
        throw SimulationViolation("service addresses move although nothing happens")
      }
    }
    reach(.flappingCheckIgnored)
  }
}
