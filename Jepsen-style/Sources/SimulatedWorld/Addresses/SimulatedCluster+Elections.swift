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

// The operator and the checks of addresses that need no quorum. The first of them also leaves that
// mode at times, and must then have one holder like any other.
extension SimulatedCluster {
  /// - Returns: whether this used up the operator's turn.
  func operateElectedAddresses(_ table: ServiceAddressTable) -> Bool {
    let all = parameters.electedAddresses
    for service in all where table.entries[service.address] == nil { change(.define(service)) }
    guard let fleet, let first = all.first, let entry = table.entries[first.address] else {
      return false
    }
    var wanted = entry.service
    let isOptional = wanted.options.isQuorumOptional
    if fleet.isLeavingMode, !isOptional, entry.roster == nil {
      fleet.exclusivity.elected.removeAll { $0 == first.address }
      reach(.modeLeft)
    }
    let isChanging = fleet.isLeavingMode == isOptional
    if !isSafetyPhase || !isChanging && clientRandom.chance(1, in: isOptional ? 12 : 4) {
      self.fleet?.isLeavingMode = isSafetyPhase && isOptional
    }
    wanted.options.isQuorumOptional = self.fleet?.isLeavingMode == false
    if wanted.options.isQuorumOptional { fleet.exclusivity.elected = fleet.segment.elected }
    if wanted != entry.service { change(.redefine(wanted, ifVersion: entry.service.version)) }
    guard isSafetyPhase, clientRandom.chance(1, in: 4) else { return false }
    let (node, address) = (nodes.pick(&clientRandom), all.pick(&clientRandom).address)
    switch clientRandom.below(4) {
    case 0: change(.move(address, to: node.id))
    case 1: _ = sendOperatorRequest(node, .services(.take("\(address)", true)))
    case _: toggleHealth(of: first.address, at: node)
    }
    return true
  }

  func observeElections() {
    for service in parameters.electedAddresses {
      let address = service.address
      // As for any address, only probes can show that clients cannot reach a holder with a quorum.
      let isHidden = leader != nil && fleet?.hosts.contains { $0.isCutOff(with: address) } == true
      let mustBeHeld = !isHidden && nodes.contains { isHealthyCandidate($0, for: service) }
      // The leader vouches for a holder until its kvnode has missed its guard for 3 s.
      let gap = .seconds(3) + addressTiming.sublease * 2
      guard
        let violation = fleet?.elections.sample(
          address, mustBeHeld: mustBeHeld, within: gap, at: now)
      else { continue }
      if isHeldInBothModes(address) {
        exempt(.modeChangeUnconfirmed)
      } else {
        reportViolation(violation)
      }
    }
  }

  /// Only an ARP probe separates a lease from an election, and a host can fail to answer it.
  private func isHeldInBothModes(_ address: IPAddress) -> Bool {
    let replicas = fleet?.holders(of: address).compactMap { nodes[$0].process?.replica } ?? []
    return replicas.count > 1 && replicas.contains { $0.addressOverlaps[address] == nil }
  }

  private func isHealthyCandidate(_ node: SimulatedNode, for service: ServiceAddress) -> Bool {
    guard let host = node.host, host.isAtEase, fleet?.nemesis.isDisturbing(host) == false,
      host.programs.failingChecks.isEmpty, let replica = node.process?.replica, !replica.isLeaving,
      replica.addressOverlaps[service.address] != nil,
      let entry = replica.localServiceOverview.lines.first(where: {
        $0.entry.service.address == service.address
      })?.entry
    else { return false }
    return entry.isOnSegment && entry.roster?.hosts.contains(node.id) == true
  }

  /// Whether each address is served by the one host that the table names, with the highest token.
  func areElectionsSettled(_ table: ServiceAddressTable) -> Bool {
    guard let fleet else { return true }
    return parameters.electedAddresses.allSatisfy { service in
      guard let entry = table.entries[service.address], entry.isOnSegment, let hold = entry.hold,
        nodes.allSatisfy({ !canServe($0.id) || entry.roster?.hosts.contains($0.id) == true })
      else { return false }
      let holder = node(hold.node)
      // A host that is down may have used a token that it could tell nobody.
      let highest = nodes.filter { canServe($0.id) }.compactMap(\.host?.programs.electedToken).max()
      return fleet.holders(of: service.address) == [holder.nodeIndex]
        && fleet.isReachable(service.address)
        && entry.requestedHolder.map(canServe) != true
        && (service.hook == nil || !canServe(hold.node)
          || holder.host?.programs.electedToken == highest)
    }
  }

  /// Takes the quorum away, and checks each promise for the time without it and for its return.
  func checkElectionsOutliveQuorum() throws(SimulationViolation) {
    let service = parameters.electedAddresses.pick(&clientRandom)
    let servers = nodes.filter { canServe($0.id) }
    // The power cuts below must not destroy a disk, or the quorum could never return.
    for node in nodes where node.isUp { node.disk.writeBackIgnoredSyncs() }
    try run(until: now + .seconds(6))
    guard let fleet, var holder = soleHolder(of: service.address) else { return }
    note("!!", "every kvnode is killed")
    for node in nodes { switchOff(node, .process) }
    try expectNoMove(of: service.address, from: holder, for: .seconds(8))
    for node in nodes where node !== holder { switchOff(node, .power) }
    if let standby = servers.filter({ $0 !== holder }).shuffled(&clientRandom).first {
      try switchOn(holder)
      try switchOn(standby)
      try expectNoMove(of: service.address, from: holder, for: .seconds(3))
      try checkPartition(of: service.address, around: [holder, standby].pick(&clientRandom))
      guard let winner = soleHolder(of: service.address) else { return }
      switchOff(winner, .power)
      holder = winner === holder ? standby : holder
      try expectHolder(of: service.address, within: takeoverTime, "after a loss of power")
    }
    switchOff(holder, .power)
    try switchOn(holder)
    try expectHolder(of: service.address, within: takeoverTime + .seconds(2), "after a boot")
    try run(until: now + .seconds(1))
    try heal(try restartRemainingNodes())
    try expectNoMove(of: service.address, from: holder, for: .seconds(8))
    if fleet.isReachable(service.address) { reach(.electionOutlivedQuorum) }
  }

  /// The design's second, in the terms of this run's timeouts.
  private var takeoverTime: TimeSpan { addressTiming.heartbeatInterval * 5 + .milliseconds(250) }

  private func checkPartition(of address: IPAddress, around node: SimulatedNode)
    throws(SimulationViolation)
  {
    guard let host = node.host else { return }
    let span = takeoverTime * 2
    fleet?.nemesis.inject(.wrongVLAN, on: host, for: span)
    try run(until: now + span + .milliseconds(10))
    if fleet?.holders(of: address).count == 2 { reach(.partitionHadTwoHolders) }
    try expectHolder(of: address, within: takeoverTime, "after a partition")
    try run(until: now + .seconds(4))
  }

  private func switchOff(_ node: SimulatedNode, _ crashKind: CrashKind) {
    node.isPermanentlyDown = true
    crash(node, crashKind)
  }

  private func switchOn(_ node: SimulatedNode) throws(SimulationViolation) {
    node.isPermanentlyDown = false
    try heal([node])
  }

  private func soleHolder(of address: IPAddress) -> SimulatedNode? {
    guard let holders = fleet?.holders(of: address), holders.count == 1 else { return nil }
    return fleet?.isReachable(address) == true ? nodes[holders[0]] : nil
  }

  private func expectHolder(of address: IPAddress, within span: TimeSpan, _ occasion: String)
    throws(SimulationViolation)
  {
    guard try !poll(until: now + span, for: { soleHolder(of: address) != nil }) else { return }
    throw SimulationViolation("slow election: \(address) has not one holder \(occasion)")
  }

  private func expectNoMove(of address: IPAddress, from holder: SimulatedNode, for span: TimeSpan)
    throws(SimulationViolation)
  {
    guard try poll(until: now + span, for: { soleHolder(of: address) !== holder }) else { return }
    throw SimulationViolation("interrupted election: \(holder.id) stops serving \(address)")
  }
}
