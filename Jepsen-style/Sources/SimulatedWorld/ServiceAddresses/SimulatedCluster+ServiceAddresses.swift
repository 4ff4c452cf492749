internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueStore
internal import NetworkTypes
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import VirtualIP

// Simulates service addresses on hosts, and checks that none has two holders despite leader
// changes, crashes, pauses and partitions.
extension SimulatedCluster {
  /// Updates a host's service address table and reports the health of each address.
  func updateDefinitions(_ services: [ServiceAddress], by node: SimulatedNode) {
    guards[node.nodeIndex].definitions = SortedMap()
    for service in services {
      guards[node.nodeIndex].definitions[service.address] = service
      reportHealth(of: service.address, at: node)
    }
  }

  func reportHealth(of address: IPAddress, at node: SimulatedNode) {
    let isUnhealthy = guards[node.nodeIndex].unhealthy.contains(address)
    let hook =
      address == hookedService?.address ? guards[node.nodeIndex].hook.schedule.health() : nil
    let health = isUnhealthy ? ServiceHealth(.failing) : hook ?? ServiceHealth(.healthy)
    scheduleHostEvent(node, address, .health(health))
  }

  private func scheduleHostEvent(
    _ node: SimulatedNode, _ address: IPAddress, _ event: ServiceAddressEvent,
    after delay: TimeSpan = .zero
  ) {
    schedule(
      .serviceAddressEvent(node.nodeIndex, runID: node.runID, address, event),
      in: delay + .microseconds(100))
  }

  /// Delivers a service address event from the host to its node. As in production, a report that
  /// the vipguard helper crashed is dropped if the address's systemd unit has been restarted since
  /// the crash.
  func report(_ event: ServiceAddressEvent, of address: IPAddress, to node: SimulatedNode) {
    if event == .guardGone, address == managedService?.address,
      !guards[node.nodeIndex].isUnitStopping
    {
      return
    }
    enqueue(.service(address, event), to: node)
  }

  /// Queues an action for the host's vipguard helper. Some requests to add an address are delayed,
  /// as if the helper were suspended between checking the lease deadline and adding the address.
  func perform(_ action: ServiceAddressAction, by node: SimulatedNode) {
    note("\(node.id)", "\(action.address): \(action.action)")
    var isFrozen = false
    if case .claim = action.action { isFrozen = network.random.chance(1, in: 16) }
    let maxDelay: TimeSpan = isFrozen ? .milliseconds(500) : .milliseconds(3)
    let start = max(now, guards[node.nodeIndex].busyUntil)
    let done = start + network.random.span(from: .microseconds(100), to: maxDelay)
    guards[node.nodeIndex].busyUntil = done
    eventQueue.add(
      .serviceAction(node.nodeIndex, guard: guards[node.nodeIndex].runID, action),
      at: eventQueue.rounded(done))
  }

  func execute(_ action: ServiceAddressAction, by node: SimulatedNode) throws(SimulationViolation) {
    let address = action.address
    var own = guards[node.nodeIndex].assignments[address] ?? AddressClaimState()
    defer { guards[node.nodeIndex].assignments[address] = own }
    switch action.action {
    case .claim(let assignment, let until):
      own.beginClaim(for: assignment)
      guard node.clock.local(now) < until else {
        try check(own.ended(), of: address, at: node)
        return scheduleHostEvent(node, address, .refused(assignment))
      }
      let group = guards[node.nodeIndex].definitions[address]?.addresses ?? [address]
      guards[node.nodeIndex].claimed[address] = group
      for member in group {
        serviceSegment.open(
          member, node.nodeIndex, assignment, until: kernelExpiry(of: until, on: node))
        try checkServiceHolders(of: member)
      }
      note("\(node.id)", "answers for \(group) as \(assignment)")
      try startUnit(of: address, assignment, until: until, on: node)
      try check(own.claimed(assignment), of: address, at: node)
      runClaimHook(of: address, assignment, on: node)
      scheduleHostEvent(node, address, .claimed(assignment))
    case .renew(let assignment, let until):
      guard node.clock.local(now) < until else { return }
      for member in guards[node.nodeIndex].claimed[address] ?? [] {
        serviceSegment.renew(
          member, node.nodeIndex, assignment, until: kernelExpiry(of: until, on: node))
        try checkServiceHolders(of: member)
      }
      try renewUnit(of: address, assignment, until: until, on: node)
    case .release(let assignment):
      for member in guards[node.nodeIndex].claimed[address] ?? [] {
        serviceSegment.close(member, node.nodeIndex)
      }
      try check(own.ended(), of: address, at: node)
      runReleaseHook(of: address, on: node)
      scheduleHostEvent(
        node, address, .released(assignment), after: stopUnit(of: address, on: node))
    }
  }

  /// Checks that each host runs the hooks for acquiring and for releasing an address alternately,
  /// starting with the one for acquiring.
  private func check(
    _ hook: AddressHookScheduler.Action?, of address: IPAddress, at node: SimulatedNode
  ) throws(SimulationViolation) {
    guard let hook else { return }
    guard guards[node.nodeIndex].hooked.contains(address) == (hook == .release) else {
      throw SimulationViolation("\(node.id) runs the hook \(hook) of \(address) out of turn")
    }
    guards[node.nodeIndex].hooked.removeAll { $0 == address }
    if hook == .claim { guards[node.nodeIndex].hooked.append(address) }
  }

  private func checkServiceHolders(of address: IPAddress) throws(SimulationViolation) {
    let holders = serviceSegment.holders(of: address, at: now)
    guard holders.count > 1, isClockDriftBounded else { return }
    throw SimulationViolation("two holders of \(address): \(holders.map { nodes[$0].id })")
  }

  // MARK: Crashes

  /// After a node crashes, its vipguard helper releases the service addresses and notifies the
  /// peers. If the helper died too, the kernel expires them later.
  func releaseOrphanedServiceAddresses(at node: SimulatedNode, by crashKind: CrashKind) {
    guards[node.nodeIndex].runID += 1
    guards[node.nodeIndex].hook.restart()
    stopOrphanedUnit(at: node, by: crashKind)
    let isGuardLost = crashKind == .process && network.random.chance(1, in: 4)
    guard !isGuardLost else { return }
    // Do not tell peers that an address was released if it has a systemd unit, because the vipguard
    // helper cannot confirm that the unit has stopped.
    let withUnit = managedService.flatMap { guards[node.nodeIndex].assignments[$0.address]?.number }
    var assignments: [UInt64] = []
    for assignment in serviceSegment.assignments(of: node.nodeIndex, at: now)
    where assignment != withUnit && !assignments.contains(assignment) {
      assignments.append(assignment)
    }
    serviceSegment.closeAll(node.nodeIndex)
    guard crashKind == .process else { return }
    for peer in nodes where peer !== node && network.random.chance(9, in: 10) {
      for assignment in assignments {
        schedule(
          .assignmentReleased(
            from: node.nodeIndex, to: peer.nodeIndex, runID: peer.runID, assignment),
          in: network.delay())
      }
    }
  }

  /// Starts the host's vipguard helper, which removes any addresses left by its previous process.
  func startServiceAddressGuard(_ node: SimulatedNode) {
    serviceSegment.closeAll(node.nodeIndex)
    if node.addressLeasePolicy?.tier == .lifetime {
      enqueue(.serviceExpiryMargin(.milliseconds(3300)), to: node)
    }
  }

  /// Crashes the vipguard helper while its node keeps running. A new helper starts at once and lets
  /// the kernel expire the old addresses.
  private func crashGuard(of node: SimulatedNode) {
    guard node.isUp else { return }
    note("!!", "\(node.id) loses the guard of its services")
    statistics.faults.add(.guardLoss)
    serviceSegment.orphanAll(node.nodeIndex)
    guards[node.nodeIndex].runID += 1
    for address in serviceAddresses.map(\.address) {
      runReleaseHook(of: address, on: node)
      scheduleHostEvent(node, address, .guardGone, after: stopUnit(of: address, on: node))
    }
  }

  // MARK: Operators

  /// The service addresses that this run defines.
  var serviceAddresses: [ServiceAddress] {
    let kinds: [(String, ServiceAddress.Policy)] = [
      ("web", .spread), ("web", .spread), ("db", .pool), ("db", .pool), ("primary", .follow),
      ("front", .leader),
    ]
    return kinds.prefix(parameters.services).enumerated().compactMap { number, kind in
      IPAddress(bytes: [10, 77, 0, 101 + UInt8(number)]).map {
        var service = ServiceAddress($0, name: kind.0, policy: kind.1)
        if parameters.hasServiceOptions { Self.addOptions(to: &service, number) }
        return service
      }
    }
  }

  private static func addOptions(to service: inout ServiceAddress, _ number: Int) {
    if number == 0 {
      service.options.group = [111, 112].compactMap { IPAddress(bytes: [10, 77, 0, $0]) }
      service.options.unit = ManagedSystemdUnit("web.service", stopSeconds: 1)
    } else if number == 1 {
      service.hook = "hook"
      service.options.hookFailureCounts = true
    }
  }

  var managedService: ServiceAddress? {
    parameters.hasServiceOptions ? serviceAddresses.first : nil
  }
  var hookedService: ServiceAddress? { parameters.hasServiceOptions ? serviceAddresses[1] : nil }

  /// Defines any missing service address. Once all exist, randomly moves addresses, drains nodes or
  /// injects failures.
  func runOperatorAction() {
    schedule(.operator, in: clientRandom.span(from: .milliseconds(50), to: .seconds(1)))
    guard let leader, let table = leader.process?.replica.state.store.services else { return }
    let missing = serviceAddresses.filter { table.entries[$0.address] == nil }
    guard missing.isEmpty, isSafetyPhase else {
      for service in missing { change(.define(service)) }
      if !isSafetyPhase { for node in table.drained { change(.drain(node, false)) } }
      return
    }
    let (node, address) = (nodes.pick(&clientRandom), serviceAddresses.pick(&clientRandom).address)
    switch clientRandom.below(parameters.hasServiceOptions ? 12 : 8) {
    case 0...3: toggleHealth(of: address, at: node)
    case 4...5: change(.move(address, to: node.id))
    case 6: change(.drain(node.id, !table.drained.contains(node.id)))
    case 7: crashGuard(of: node)
    case 8...9: guards[node.nodeIndex].hook.isBroken.toggle()
    case _: splitGroup()
    }
  }

  /// Tries to define one IP of an existing address group as a separate service address, which the
  /// cluster must reject.
  private func splitGroup() {
    guard var service = managedService, let member = service.options.group.popLast() else { return }
    if clientRandom.chance(1, in: 2) { change(.define(service)) }
    change(.define(ServiceAddress(member, name: "split", policy: .spread)))
  }

  private func change(_ operation: ServiceAddressOperation) {
    guard let leader else { return }
    note("!!", "operator: \(operation)")
    _ = sendOperatorRequest(leader, .write(Command(.service(operation)).encoded()[...]))
  }

  private func toggleHealth(of address: IPAddress, at node: SimulatedNode) {
    if let index = guards[node.nodeIndex].unhealthy.firstIndex(of: address) {
      guards[node.nodeIndex].unhealthy.remove(at: index)
    } else {
      guards[node.nodeIndex].unhealthy.append(address)
    }
    if node.isUp { reportHealth(of: address, at: node) }
  }

  // MARK: Liveness

  /// Makes all health checks pass, and waits for the reports to reach the leader.
  func healServices() throws(SimulationViolation) {
    guard parameters.services > 0 else { return }
    repairHooks()
    for node in nodes {
      guards[node.nodeIndex].unhealthy = []
      for service in serviceAddresses where node.isUp {
        reportHealth(of: service.address, at: node)
      }
    }
    try run(until: now + settings.electionMost * 2)
  }

  /// Changes the leader in the middle of a service address move, which random faults almost never
  /// do.
  ///
  /// First, it crashes the vipguard helper on the host that holds the address and makes that host's
  /// health check fail. The leader starts to revoke the address, but the host cannot confirm the
  /// release. Then, in the few hundred milliseconds before the address lease expires, it makes the
  /// health check pass and transfers leadership. The new leader must finish the revocation.
  /// - Returns: Whether the scenario ran.
  func interruptMove() throws(SimulationViolation) -> Bool {
    guard parameters.services > 0, clientRandom.chance(1, in: 2), let leader else { return false }
    let address = serviceAddresses.pick(&clientRandom).address
    let assignment = { leader.process?.replica.state.store.services.entries[address]?.hold }
    guard let holder = assignment().map({ node($0.node) }), holder.isUp else { return false }
    crashGuard(of: holder)
    toggleHealth(of: address, at: holder)
    try run(until: now + settings.electionLeast) { assignment()?.isRecalled == true }
    toggleHealth(of: address, at: holder)
    if assignment()?.isRecalled == true, sendOperatorRequest(leader, .transferLeadership(to: nil)) {
      statistics.movesInterrupted += 1
    }
    // Also wait for the systemd unit's stop timeout, because a host reports the crash of its
    // vipguard helper only after the unit has stopped.
    let stopTimeout = managedService?.options.unit?.stopTimeout ?? .zero
    try run(until: now + settings.electionMost * 2 + stopTimeout)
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
    guard areHooksSettled else { return false }
    return serviceAddresses.allSatisfy { service in
      guard let entry = table.entries[service.address] else { return false }
      // If no node can hold addresses, the assignment cannot change, so treat the address as
      // settled.
      guard servers > 0 else { return true }
      guard let assignment = entry.hold else { return service.policy == .pool && servers < 2 }
      let holders = serviceSegment.holders(of: service.address, at: now).map { nodes[$0].id }
      let isTogether = service.addresses.allSatisfy {
        serviceSegment.holders(of: $0, at: now).map { nodes[$0].id } == holders
      }
      // The address is not settled while an operator has asked to move it to a node that is able to
      // take it.
      let isMovePending =
        entry.wish.map { canServe($0) && !isPooled(service, at: $0, table) } ?? false
      guard !isMovePending, !serviceSegment.isOrphan(service.address, at: now) else { return false }
      let satisfiesPolicy =
        service.policy != .leader || assignment.node == leader?.id || leader.map(isWitness) == true
      // `canServe` below also requires that the holder is still a cluster member. Holding the
      // address does not prove that, because a removed node keeps its addresses until their leases
      // expire.
      let held = node(assignment.node).process?.replica.heldServiceAddresses ?? []
      return satisfiesPolicy && !assignment.isRecalled && canServe(assignment.node)
        && holders == [assignment.node]
        && isTogether && held.contains(service.address)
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
      let holders = serviceSegment.holders(of: address, at: now).map { nodes[$0].id }
      let assignment = entry.hold.map { "\($0.number) of \($0.node), recalled: \($0.isRecalled)" }
      note(
        "!!", "\(address): \(assignment ?? "free"), wish \(entry.wish?.number ?? 0), at \(holders)")
    }
    note("!!", "drained: \(table.drained)")
  }

  /// Makes the host's health check alternate between failing and passing.
  private func flapChecks(at node: SimulatedNode) throws(SimulationViolation) {
    var verdict = HealthCheckTracker(HealthCheck(.program("check")))
    _ = verdict.record(nil)
    for number in 0..<12 {
      if verdict.record(number % 2 == 0 ? "it flaps" : nil) {
        for service in serviceAddresses {
          scheduleHostEvent(node, service.address, .health(verdict.health))
        }
      }
      try run(until: now + .nanoseconds(settings.electionMost.nanoseconds / 4))
    }
  }

  /// Checks that a flapping health check does not move any address.
  func checkAddressesAreStable() throws(SimulationViolation) {
    guard parameters.services > 0, let leader, let term = leader.process?.view.term else { return }
    let before = leader.process?.replica.state.store.services.entries.values.map(\.hold?.number)
    try flapChecks(at: leader)
    guard self.leader === leader, leader.process?.view.term == term else { return }
    let after = leader.process?.replica.state.store.services.entries.values.map(\.hold?.number)
    guard before == after else {
      throw SimulationViolation("service addresses move although nothing happens")
    }
  }
}
