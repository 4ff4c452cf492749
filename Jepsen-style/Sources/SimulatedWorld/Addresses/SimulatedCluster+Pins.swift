internal import AddressOwnership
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
internal import SimulatedStorage

// The operator pins addresses, and confirms only what is true. `ExclusivityObserver` makes no
// exception for pins.
extension SimulatedCluster {
  func togglePin(of address: IPAddress) {
    let isPinned = assignment(of: address)?.pin?.isEnding == false
    change(.pin(address, isPinned ? .unpin : .pin))
    guard !isPinned else { return }
    reach(.pinRequested)
    guard clientRandom.chance(1, in: 2) else { return }
    // The holder may learn of the pin only after the leader has applied its end.
    schedule(at: now + clientRandom.span(from: .zero, to: settings.maxElectionTimeout)) {
      [unowned self] in
      if isSafetyPhase { change(.pin(address, .unpin)) }
    }
  }

  /// Ends all pins, and switches off the hosts that cannot confirm that.
  func endPins(_ table: ServiceAddressTable) {
    for (address, entry) in table.entries where address != examinedPin {
      guard let hold = entry.hold, let pin = hold.pin else { continue }
      // A node is needed until its removal has committed.
      let isRemoved = possibleMemberships().allSatisfy { $0.members[hold.node] == nil }
      if node(hold.node).isPermanentlyDown || isRemoved {
        exempt(.pinnedHostDeclaredOff)
        crash(node(hold.node), .power)
        change(.pin(address, .hostIsOff(hold.node)))
      } else if pin.isRestored {
        // The disaster switched that host off. A node with its ID cannot speak for it.
        exempt(.pinnedHostDeclaredOff)
        change(.pin(address, .hostIsOff(hold.node)))
      } else if !pin.isEnding {
        change(.pin(address, .unpin))
      }
    }
  }

  /// Checks that a pinned or forced address serves without interruption through the loss of the
  /// quorum, its return, and the end of the pin.
  func checkPinOutlivesQuorum() throws(SimulationViolation) {
    let address = serviceAddresses.pick(&clientRandom).address
    // A settled address lacks a holder only if there are too few hosts.
    guard let holder = assignment(of: address).map({ node($0.node) }) else { return }
    // The power cuts below must not destroy a disk, or the quorum could never return.
    for node in nodes where node.isUp { node.disk.writeBackIgnoredSyncs() }
    examinedPin = address
    defer { examinedPin = nil }
    let isForced = membership?.voters.count ?? 0 > 1 && clientRandom.chance(1, in: 2)
    var keeper = holder
    if !isForced || clientRandom.chance(1, in: 3) {
      try expect("\(address) is not pinned") {
        if assignment(of: address)?.pin == nil { change(.pin(address, .pin)) }
        return pinState(of: address) == .pinned && fleet?.isReachable(address) == true
      }
      keeper = node(assignment(of: address)?.node ?? holder.id)
    }
    let committed = assignment(of: address)
    if isForced {
      guard let survivor = try forcePin(address) else { return }
      keeper = survivor
    } else {
      stopQuoin(keepingHostOf: keeper)
    }
    let mayBeRejected = isForced && isPin(committed, unknownTo: keeper)
    let outageEnd = now + addressTiming.sublease * 2 + .seconds(4)
    try expect("the outage never ends", while: keeper, serves: address) { now >= outageEnd }
    reach(.pinMetOutage)
    if clientRandom.chance(1, in: 4) {
      return try checkReboot(of: keeper, address, isForced: isForced)
    }
    try restoreQuorum(around: keeper, isLate: isForced)
    if mayBeRejected { return try expectEitherPin(of: address) }
    try expect("the pin of \(address) is not adopted", while: keeper, serves: address) {
      pinState(of: address) == .pinned && assignment(of: address)?.node == keeper.id
    }
    examinedPin = nil
    try expect("\(address) stays pinned", while: keeper, serves: address) {
      leader?.process?.replica.serviceOverview != nil && assignment(of: address)?.pin == nil
    }
    reach(isForced ? .forcedPinAdopted : .pinKept)
  }

  private func expectEitherPin(of address: IPAddress) throws(SimulationViolation) {
    exempt(.forcedPinSuperseded)
    try expect("neither pin of \(address) serves") {
      pinState(of: address) == .pinned && fleet?.isReachable(address) == true
    }
  }

  /// Whether another host has a pin that is later than the survivor's log. The operator's word that
  /// this host was off does not cover it, so the leader may prefer it to the forced one.
  private func isPin(_ hold: AddressAssignment?, unknownTo survivor: SimulatedNode) -> Bool {
    guard let hold, let pin = hold.pin, hold.node != survivor.id else { return false }
    return survivor.process.map { $0.view.last.index < pin.index } == true
  }

  private func stopQuoin(keepingHostOf keeper: SimulatedNode) {
    note("!!", "all of Quoin stops")
    for node in nodes {
      node.isPermanentlyDown = true
      if node === keeper, clientRandom.chance(1, in: 2) {
        enqueue(.stop, to: node)
      } else {
        crash(node, node === keeper ? .process : .power)
      }
    }
    guard let host = keeper.host else { return }
    for fault in [HostFault.killGuard, .killSupervisor] where clientRandom.chance(2, in: 3) {
      fleet?.nemesis.inject(fault, on: host, for: .seconds(3))
    }
  }

  /// - Returns: The lone survivor, once it serves the address. Nil if its disk is corrupt.
  private func forcePin(_ address: IPAddress) throws(SimulationViolation) -> SimulatedNode? {
    let survivor = nodes.filter { canServe($0.id) }.pick(&clientRandom)
    note("!!", "only \(survivor.id) survives, and is forced to take \(address)")
    for node in nodes where node !== survivor {
      node.isPermanentlyDown = true
      crash(node, .power)
    }
    if clientRandom.chance(1, in: 2) {
      crash(survivor, .power)
      try heal([survivor])
      guard isIntact(survivor) else {
        exempt(.loneSurvivorIsCorrupt)
        try heal(restartRemainingNodes())
        return nil
      }
    }
    try run(until: now + addressTiming.sublease * 2)
    try expect("\(address) cannot be forced") {
      _ = sendOperatorRequest(survivor, .services(.forcePin("\(address)", true)))
      return outage(of: address, on: survivor) == nil
    }
    return survivor
  }

  /// - Parameter isLate: Whether the other nodes may elect a leader before they hear from `keeper`.
  private func restoreQuorum(around keeper: SimulatedNode, isLate: Bool) throws(SimulationViolation)
  {
    try heal(try restartRemainingNodes())
    guard isLate, clientRandom.chance(1, in: 2) else { return }
    freeze(keeper, addressTiming.sublease + .seconds(2))
  }

  private func checkReboot(of keeper: SimulatedNode, _ address: IPAddress, isForced: Bool)
    throws(SimulationViolation)
  {
    keeper.isPermanentlyDown = false
    crash(keeper, .power)
    try heal([keeper])
    try run(until: now + .seconds(6))
    guard leader != nil || fleet?.holders(of: address) == [] else {
      throw SimulationViolation(
        "pin after a reboot: \(keeper.id) takes \(address) without a quorum")
    }
    try restoreQuorum(around: keeper, isLate: false)
    try expect("\(address) does not return after a reboot") {
      isForced
        ? fleet?.isReachable(address) == true
        : pinState(of: address) == .pinned && outage(of: address, on: keeper) == nil
    }
    reach(.pinnedHostRebooted)
  }

  private func expect(
    _ failure: String, while keeper: SimulatedNode? = nil, serves address: IPAddress? = nil,
    _ condition: () -> Bool
  ) throws(SimulationViolation) {
    let invocations = keeper?.host?.unitInvocations
    var problem: String?
    let hasEnded = try poll(until: now + timeout * 2 + .seconds(30)) {
      if condition() { return true }
      guard let keeper, let address else { return false }
      let hasRestarted =
        address == managedService?.address && keeper.host?.unitInvocations != invocations
      problem = (hasRestarted ? "its unit has restarted" : outage(of: address, on: keeper)).map {
        "\(keeper.id) has a pin of \(address), but \($0)"
      }
      return problem != nil
    }
    if let problem { throw SimulationViolation("interrupted pin: \(problem)") }
    guard !hasEnded else { return }
    traceServiceAddresses()
    throw SimulationViolation("stuck pin: \(failure)")
  }

  private func outage(of address: IPAddress, on node: SimulatedNode) -> String? {
    guard let fleet, let host = node.host else { return "it has no host" }
    return fleet.reachability.outage(of: address, on: host)
  }

  private func assignment(of address: IPAddress) -> AddressAssignment? {
    leader?.process?.replica.state.store.services.entries[address]?.hold
  }

  private func pinState(of address: IPAddress) -> AddressPinState? {
    leader?.process?.replica.serviceOverview?.lines.first { $0.entry.service.address == address }?
      .pin
  }
}
