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

// Feeds the observers with what status reports, and runs the scenarios that need a quiet cluster.
extension SimulatedCluster {
  func scheduleObservation() {
    schedule(at: now + .milliseconds(250)) { [unowned self] in
      fleet?.exclusivity.sample([HostFleet.vip] + serviceAddresses.flatMap(\.addresses))
      fleet?.reachability.sample(nodes.flatMap(statusClaims), at: now) {
        nodes[$0].process?.replica.definition(of: $1)
      }
      observeElections()
      scheduleObservation()
    }
  }

  private func statusClaims(of node: SimulatedNode) -> [StatusClaim] {
    guard let process = node.process, node.pausedUntil == nil, !process.hasStopped,
      node.host?.isStarting != true
    else { return [] }
    var claims: [StatusClaim] = []
    if process.view.holdsAddress
      ? process.replica.isServingVIP : process.replica.addressProblem == nil
    {
      let kind: StatusClaim.Kind = process.view.holdsAddress ? .serving : .standby
      claims.append(StatusClaim(kind, HostFleet.vip, host: node.nodeIndex))
    }
    guard parameters.services > 0 else { return claims }
    for address in process.replica.heldServiceAddresses
    where (serviceAddresses + parameters.electedAddresses).contains(where: { $0.address == address }
    )
      && process.replica.isServing(address)
    {
      claims.append(StatusClaim(.ready, address, host: node.nodeIndex))
    }
    for line in process.replica.serviceOverview?.lines ?? [] {
      let address = line.entry.service.address
      fleet?.reachability.definitions[address] = line.entry.service
      if line.condition.state == .serving, let holder = line.entry.hold?.node {
        let host = self.node(holder).nodeIndex
        claims.append(StatusClaim(.serving, address, host: host))
        for balancer in line.balancers {
          claims += balancer.backends.filter(\.isActive).map {
            StatusClaim(.forwarding(balancer.listener, to: $0.target), address, host: host)
          }
        }
      }
      for standby in line.condition.standbys {
        claims.append(StatusClaim(.standby, address, host: self.node(standby).nodeIndex))
      }
    }
    return claims
  }

  /// Checks that hosts at rest are nearly silent, and that routine work on a unit moves nothing.
  func checkHostsAtRest() throws(SimulationViolation) {
    guard let fleet else { return }
    if parameters.hasServiceOptions, clientRandom.chance(1, in: 3) {
      return try checkRedefinitionAtRest()
    }
    // A new holder repeats its announcement for some seconds, and a new guard resolves each
    // address.
    try run(until: now + .seconds(14))
    let (claims, frames) = (fleet.hosts.map(\.serviceClaims), fleet.hosts.map(\.kernel.framesSent))
    let term = leader?.process?.view.term
    for fault in [HostFault.restartUnit, .reexecuteSystemd] {
      for host in fleet.hosts { fleet.nemesis.inject(fault, on: host, for: .zero) }
      try run(until: now + .seconds(3))
    }
    guard leader?.process?.view.term == term else { return exempt(.leaderChangedDuringCheck) }
    guard claims == fleet.hosts.map(\.serviceClaims) else {
      throw SimulationViolation("needless failover: a restart of the unit or of systemd causes one")
    }
    // With 256 addresses, 10 frames a second allow one announcement per address in 51 s.
    for (host, before) in zip(fleet.hosts, frames)
    where host.kernel.framesSent - before > 2 * host.kernel.addresses.count {
      throw SimulationViolation(
        "harm to the segment: \(nodes[host.index].id) sends \(host.kernel.framesSent - before) "
          + "frames in 6 s at rest")
    }
    reach(.hostsAtRest)
  }

  /// Breaks the clients' path to a holder in a way that only probes can show. Status must admit it
  /// within 10 s, and a standby must then take over.
  /// - Returns: whether the run allows this. The holder's backoff then outlasts other checks.
  func checkSilentFault() throws(SimulationViolation) -> Bool {
    guard let fleet, parameters.lossPerMille == 0 else { return false }
    // Every path has worked by then.
    try run(until: now + .seconds(5))
    func line(of address: IPAddress) -> ServiceAddressOverview.AddressStatus? {
      leader?.process?.replica.serviceOverview?.lines.first { $0.entry.service.address == address }
    }
    let covered = serviceAddresses.compactMap { line(of: $0.address) }
      .filter { $0.condition.standbys.isEmpty == false && $0.condition.state == .serving }
    guard let target = covered.shuffled(&clientRandom).first, let holder = target.entry.hold?.node,
      let host = node(holder).host
    else { return false }
    let service = target.entry.service
    let hasTCP = service.options.balancers.contains { !$0.isUDP }
    let faults: [HostFault] =
      [.wrongVLAN, .loseDefaultRoute] + (hasTCP ? [.dropClients, .dropClients] : [])
    let fault = faults[Int(clientRandom.below(UInt64(faults.count)))]
    note("!!", "\(fault) on \(holder), which holds \(service.address)")
    fleet.nemesis.inject(fault, on: host, for: .seconds(30))
    defer { fleet.nemesis.stop() }
    var hasMoved: Bool { line(of: service.address)?.entry.hold.map { $0.node != holder } ?? false }
    var isAdmitted: Bool { hasMoved || line(of: service.address)?.condition.state == .down }
    guard try poll(until: now + .seconds(10), for: { isAdmitted }) else {
      throw SimulationViolation(
        "untrue status: \(service.address) is served 10 s after \(fault) on \(holder)")
    }
    let moves = try poll(until: now + .seconds(15), for: { hasMoved })
    guard moves == (service.policy != .follow) else {
      throw SimulationViolation(
        "wrong reaction: \(service.address) \(moves ? "moves" : "stays") after \(fault)")
    }
    reach(.silentFaultFound)
    return true
  }

  /// Cuts the power of a holder for which status names a standby, and expects a takeover. The
  /// connections through a load balancer must survive, although its backends have just changed.
  func checkStandbyTakesOver() throws(SimulationViolation) {
    func coveredLines() -> [ServiceAddressOverview.AddressStatus] {
      let lines = leader?.process?.replica.serviceOverview?.lines ?? []
      return lines.filter { $0.condition.standbys.isEmpty == false }
    }
    let candidates = coveredLines().map(\.entry.service).shuffled(&clientRandom)
    let balanced = candidates.first { !$0.options.balancers.isEmpty }
    guard let fleet, let target = (balanced ?? candidates.first)?.address else {
      return noteMissingStandby()
    }
    let connections = ConnectionObserver(on: fleet.segment)
    if let balanced {
      try open(connections, to: balanced)
      changeBackends(of: target, mayRemove: false)
      try run(until: now + .seconds(2))
    }
    let covered = coveredLines()
    guard
      let holder = covered.first(where: { $0.entry.service.address == target })?.entry.hold?.node
    else { return noteMissingStandby() }
    let addresses = covered.filter { $0.entry.hold?.node == holder }.map(\.entry.service.address)
    note("!!", "status names standbys for \(addresses), so \(holder) loses power")
    crash(node(holder), .power)
    node(holder).isPermanentlyDown = true
    // An election, a sublease, an address lifetime and a stop timeout may follow each other.
    let end = now + timeout + addressTiming.sublease * 3 + .seconds(7)
    guard try poll(until: end, for: { addresses.allSatisfy(fleet.isReachable) }) else {
      traceServiceAddresses()
      throw SimulationViolation("untrue standby: none takes over \(addresses) from \(holder)")
    }
    reach(.standbyTookOver)
    try requireForwarding(of: connections)
  }

  /// Runs until a condition holds that is too costly to evaluate after every event.
  func poll(until end: Instant, for condition: () -> Bool) throws(SimulationViolation) -> Bool {
    while !condition() {
      guard now < end else { return false }
      try run(until: now + .milliseconds(100))
    }
    return true
  }
}
