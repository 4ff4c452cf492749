internal import AddressHosting
internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import GuardProtocol
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts

// Connects each replica to its `SimulatedHost`.
extension SimulatedCluster: HostScheduler, SimulatedHostDelegate {
  /// Gives every node but the witness a host, unless the VIP is a loopback socket.
  func addHosts(_ random: inout SeededRandom) {
    guard parameters.hasGuards else { return }
    let segment = SimulatedSegment(losesProbes: random.chance(3, in: 4))
    let (elected, all) = (
      parameters.electedAddresses, serviceAddresses + parameters.electedAddresses
    )
    segment.elected = elected.flatMap(\.addresses)
    if !elected.isEmpty { segment.heartbeatLossPercent = [0, 5, 20].pick(&random) }
    let needsNFTables = all.contains { !$0.options.balancers.isEmpty }
    for node in nodes where !isWitness(node) {
      let host = SimulatedHost(
        index: node.nodeIndex, hasNFTables: needsNFTables || random.chance(7, in: 8),
        for: all, on: segment,
        HostContext("\(node.id)", clock: node.clock, scheduler: self, random: random.split()))
      (node.host, host.delegate, host.stallsClaims) = (host, self, parameters.faultEvery != nil)
      if era.number == 1, node.nodeIndex < parameters.nodes, random.chance(1, in: 3) {
        host.startUnitBeforeTakeover()
      }
    }
    let fleet = HostFleet(nodes.compactMap(\.host), on: segment, random.split())
    self.fleet = fleet
    fleet.exclusivity.elected = segment.elected
    fleet.exclusivity.toleratesOverlaps = !isClockDriftBounded
    fleet.exclusivity.onOverlap = { [unowned self] in self.fleet?.overlappedAt[$0] = now }
    fleet.exclusivity.areReportsTimely =
      parameters.faultEvery == nil && parameters.lossPerMille == 0
    fleet.exclusivity.isMember = { [unowned self] index in
      possibleMemberships().allSatisfy { $0.members[nodes[index].id] != nil }
    }
    scheduleObservation()
    scheduleHostFault()
  }

  var addressTiming: ServiceAddressTiming {
    ServiceAddressTiming(
      maxElectionTimeout: settings.maxElectionTimeout, heartbeat: settings.heartbeat)
  }

  private var vipLifetime: UInt8 { GuardHello.lifetime(outlasting: settings.minElectionTimeout) }

  func leasePolicy(_ tier: FencingTier) -> AddressLeasePolicy {
    AddressLeasePolicy(
      tier, minElectionTimeout: settings.minElectionTimeout, lifetime: .seconds(UInt64(vipLifetime))
    )
  }

  func startHosting(on node: SimulatedNode) {
    guard let host = node.host else { return }
    let hello = GuardHello(
      cluster: cluster, node: node.id,
      addresses: [.init(address: HostFleet.vip, interface: SimulatedKernel.interface)],
      lifetimeSeconds: vipLifetime, port: 1)
    var services = ServiceAddressHost.Settings(
      cluster: cluster, node: node.id, networks: SimulatedHost.networks, port: 1,
      times: addressTiming)
    // Even the longest back-off must end within a run.
    services.firstHookRetry = .milliseconds(20)
    host.startNode(vip: hello, services: services)
  }

  /// - Parameter crashKind: nil after a graceful shutdown.
  func stopHosting(on node: SimulatedNode, by crashKind: CrashKind?) {
    releaseLoopbackVIP(at: node)
    switch crashKind {
    case nil: node.host?.stopNode()
    case .power: node.host?.losePower()
    case .process:
      node.host?.killNode()
      // If the guard dies too, only the kernel ends the leases.
      guard isSafetyPhase, network.random.chance(1, in: 4) else { return }
      killGuard(of: node, for: network.random.span(from: .zero, to: .seconds(4)))
    }
  }

  // MARK: Faults

  func killGuard(of node: SimulatedNode, for span: TimeSpan = .milliseconds(100)) {
    guard let host = node.host, fleet?.nemesis.inject(.killGuard, on: host, for: span) == true
    else { return }
    statistics.faults.add(.guardLoss)
  }

  func freezeHosting(on node: SimulatedNode, for span: TimeSpan) {
    guard let host = node.host else { return }
    host.freezeNode()
    if network.random.chance(1, in: 2) { fleet?.nemesis.inject(.hangGuard, on: host, for: span) }
  }

  private func scheduleHostFault() {
    guard let mean = parameters.hostFaultEvery, let nemesis = fleet?.nemesis else { return }
    schedule(at: now + nemesis.pause(mean: mean)) { [unowned self] in
      guard isSafetyPhase, let (fault, host, span) = nemesis.next() else { return }
      scheduleHostFault()
      statistics.faultsDrawn += 1
      guard !reduction.omits(statistics.faultsDrawn) else { return }
      note(
        "!!",
        "\(statistics.faultsDrawn): \(fault) on \(nodes[host.index].id), \(span.milliseconds) ms")
      if nemesis.inject(fault, on: host, for: span) { statistics.faultsInjected += 1 }
    }
  }

  // MARK: HostScheduler

  func schedule(at time: Instant, _ work: @escaping () -> Void) {
    eventQueue.add(.host(work), at: time)
  }

  func reportViolation(_ description: String) {
    runCheck { () throws(SimulationViolation) in throw SimulationViolation(description) }
  }

  // MARK: SimulatedHostDelegate

  func host(_ index: Int, reports report: HostingReport) {
    let node = nodes[index]
    switch report {
    case .service(let address, let event): enqueue(.service(address, event), to: node)
    case .serviceExpiryMargin(let margin): enqueue(.serviceExpiryMargin(margin), to: node)
    case .balancer(let update): enqueue(.balancer(update), to: node)
    case .path(let report): enqueue(.path(report), to: node)
    case .vip(let event): enqueue(.address(event), to: node)
    case .vipTier(let tier): enqueue(.addressLeasePolicy(leasePolicy(tier)), to: node)
    case .vipProblem(let problem): enqueue(.addressProblem(problem), to: node)
    case .vipUnverified(let reason): enqueue(.addressUnverified(reason), to: node)
    case .servesVIP(let serves): if !serves { resetVIPConnections(at: index) }
    case .drainVIP(let step):
      drain(node.process?.services.vipListener, of: node, [step]) { [unowned node] in
        node.host?.complete(step)
      }
    case .resumeVIP: node.process?.services.vipListener.resume()
    case .vipDrained: enqueue(.addressDrained, to: node)
    }
  }

  func host(_ index: Int, sends notice: ReleaseNotice) {
    let frame: PeerFrame =
      switch notice {
      case .vip(let term): .addressReleased(term)
      case .assignment(let number): .assignmentReleased(number)
      }
    note("\(nodes[index].id)", "vipguard sends \(frame)")
    for peer in nodes where peer.nodeIndex != index && network.random.chance(9, in: 10) {
      schedule(
        .releaseNotice(from: index, to: peer.nodeIndex, runID: peer.runID, frame),
        in: network.delay())
    }
  }

  func hostStoppedBlocking(_ index: Int) {
    schedule(.hostUnblocks(index, runID: nodes[index].runID), in: .zero)
  }
}
