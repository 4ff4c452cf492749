package import AddressHosting
package import AddressOwnership
package import ClientProtocol
internal import Determinism
internal import GuardCore
package import GuardProtocol
package import NetworkTypes
internal import RaftTypes
internal import UnitSupervision

/// One machine, which runs the production logic of address hosting, vipguard and unit supervision
/// against models of the kernel and systemd. The replica is its caller.
package final class SimulatedHost {
  /// The networks of the addresses and backends.
  package static let networks = [.v4, .v6].map { SimulatedSegment.network(host: 0, $0) }

  package let kernel: SimulatedKernel
  package let programs: OperatorPrograms
  /// Whether some claims take long to reach their daemon.
  package var stallsClaims = false
  package weak var delegate: (any SimulatedHostDelegate)?
  package let index: Int
  package private(set) var vipClaims = 0
  package private(set) var serviceClaims = 0

  let context: HostContext
  let segment: SimulatedSegment
  let vipguard: GuardDaemon
  let systemd: SimulatedSystemd?
  let supervisor: SupervisorDaemon?
  /// The service addresses that the operator will define.
  let definitions: [ServiceAddress]
  private var vip: HostingDriver<VIPHost>?
  private var services: HostingDriver<ServiceAddressHost>?
  private var processID: Int32 = 0
  private var wasBlocking = false
  private var node: NodeID?

  package init(
    index: Int, hasNFTables: Bool, for definitions: [ServiceAddress], on segment: SimulatedSegment,
    _ context: HostContext
  ) {
    (self.index, self.definitions, self.context) = (index, definitions, context)
    kernel = SimulatedKernel(number: UInt8(index + 1), hasNFTables: hasNFTables, context)
    self.segment = segment
    segment.kernels.append(kernel)
    var settings = GuardSettings(networks: Self.networks, vipNetworks: Self.networks)
    if definitions.contains(where: { !$0.options.balancers.isEmpty }) {
      kernel.setUpForwarding(byGuard: context.random.chance(1, in: 2))
      if kernel.guardOwnsForwarding { settings.forwarding = [.v4, .v6] }
    }
    vipguard = GuardDaemon(kernel, on: segment, settings: settings)
    let managed = definitions.first { $0.options.unit != nil }
    if let unit = managed?.options.unit?.name {
      let systemd = SimulatedSystemd(unit: unit, context)
      (self.systemd, supervisor) = (systemd, SupervisorDaemon(unit: unit, systemd, context))
    } else {
      (systemd, supervisor) = (nil, nil)
    }
    programs = OperatorPrograms(
      kernel, on: segment, systemd: systemd, unitCheck: managed?.unitCheck)
    vipguard.onReleaseNotice = { [unowned self] in
      for notice in ReleaseNotice.decode($0) { delegate?.host(index, sends: notice) }
    }
  }

  package var unitStarts: Int { systemd?.starts ?? 0 }
  /// Changes when a unit starts anew, but not when an active one is asked to start.
  package var unitInvocations: [String?] { systemd?.units.map { $0.status.invocation } ?? [] }

  /// Starts the unit as the operator did before handing it to Quoin.
  package func startUnitBeforeTakeover() { systemd?.startBeforeTakeover() }

  // MARK: kvnode

  var isNodeRunning: Bool { vip?.process.isRunning == true }
  /// Whether the replica must wait for the guard's first verdict.
  package var isStarting: Bool { wasBlocking && vip?.reconciler.hasStarted == false }

  /// Boots the host if it has no power, and ends a kvnode that is still shutting down.
  package func startNode(vip hello: GuardHello, services settings: ServiceAddressHost.Settings) {
    killNode()
    vipguard.boot()
    (processID, node) = (processID + 1, hello.node)
    vip = HostingDriver(VIPHost(hello, seed: context.random.next(), at: context.now), on: self)
    vip?.onStep = { [unowned self] in
      let isBlocking = vip?.reconciler.isReleasing == true || vip?.reconciler.hasStarted == false
      if wasBlocking, !isBlocking { delegate?.hostStoppedBlocking(index) }
      wasBlocking = isBlocking
    }
    vip?.update { $0.tick(at: $1) }
    services = HostingDriver(ServiceAddressHost(settings, seed: context.random.next()), on: self)
    services?.update {
      $0.start(unreleased: programs.unreleased, pinned: programs.markedAsPinned, at: $1)
    }
  }

  /// Shuts down after the replica has stopped.
  package func stopNode() {
    vip.take()?.exit()
    services?.onStep = { [unowned self] in
      if services?.reconciler.hasStopped == true { services?.exit() }
    }
    services?.update { $0.stop(at: $1) }
  }

  package func killNode() {
    vip.take()?.exit()
    services.take()?.exit()
  }

  package func freezeNode() {
    for process in [vip?.process, services?.process] { process?.freeze() }
  }
  package func thawNode() { for process in [vip?.process, services?.process] { process?.thaw() } }

  package func losePower() {
    killNode()
    vipguard.losePower()
    supervisor?.losePower()
    systemd?.losePower()
    kernel.losePower()
  }

  /// - Returns: whether the replica's effects must wait for `hostStoppedBlocking`.
  package func perform(_ action: VIPHostAction) -> Bool {
    vip?.update { $0.perform(action, at: $1) }
    return action == .release && vip?.reconciler.isReleasing == true
  }

  package func complete(_ step: VIPDrainStep) { vip?.update { $0.complete(step, at: $1) } }

  package func perform(
    _ actions: [ServiceAddressAction], table: [ServiceAddressEntry]?, updates: [BalancerUpdate]
  ) {
    guard table != nil || !actions.isEmpty || !updates.isEmpty else { return }
    for hold in table?.compactMap(\.hold) ?? [] { programs.noteToken(hold.token, of: hold.number) }
    for case .forcePin(let number, let token) in actions.map(\.action) {
      programs.noteToken(token, of: number)
    }
    services?.update { host, now in
      if let table { host.update(table, at: now) }
      for update in updates { host.receive(update, at: now) }
      for action in actions { host.perform(action.action, on: action.address, at: now) }
    }
  }

  func connect(_ socket: GuardSocket, to endpoint: GuardEndpoint) {
    switch endpoint {
    case .vipguard: vipguard.accept(socket, from: processID)
    case .unit: supervisor?.accept(socket)
    }
  }

  func forward(_ report: HostingReport) {
    if case .vip(.claimed) = report { vipClaims += 1 }
    if case .service(let address, .claimed(let assignment)) = report {
      serviceClaims += 1
      programs.noteClaim(of: address, as: assignment)
    }
    if case .service(let address, .election(let view?)) = report, view.holder == node {
      programs.noteClaim(of: address, as: view.token)
    }
    delegate?.host(index, reports: report)
  }
}

extension ServiceAddress {
  /// The network check of a managed unit, which can pass only where the unit runs.
  var unitCheck: HealthCheck.Probe? {
    if case .program = check?.probe { return nil }
    return options.unit == nil ? nil : check?.probe
  }
}
