import ClientProtocol
import Determinism
import GuardProtocol
import LinuxNetwork
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
import PeerProtocol
import RaftTypes
import Replica
import VirtualIP
import WriteAheadLog

/// One service address on this host: an `AddressHost`, and everything that decides this node's
/// health for it or runs while it is held.
final class HostedAddress {
  let host: AddressHost
  /// Called once when it is retired and nothing of it is left.
  var ended: () -> Void = {}

  private var service: ServiceAddress
  private let setting: ServiceHost.Setting
  private let offer: (ReplicaInput) -> Void
  private let hooks: ServiceHooks
  private let conflicts: ConflictDetection
  private var checker: HealthChecker?
  private var unit: HostedUnit?
  private var pool: BackendPool?
  /// What the guard was last told to forward.
  private var forwarding: Forwarding?
  /// Why a hold failed; until the task runs, this node does not offer itself.
  private var refusal: (reason: String, task: Scheduled<Void>)?
  private var nextReport: Scheduled<Void>?
  private var hold = HostHold()
  private var leaseEnd = Instant(nanoseconds: 0)
  private var isAssigned = false
  private var isRetired = false

  init(
    _ entry: ServiceEntry, _ setting: ServiceHost.Setting, hooks runner: HookRunner,
    offer: @escaping (ReplicaInput) -> Void
  ) {
    (service, self.setting, self.offer) = (entry.service, setting, offer)
    hooks = ServiceHooks(runner, setting)
    host = AddressHost(guardSocket: setting.guardSocket, on: setting.loop, log: setting.log) {
      .holdReleased($0.number)
    }
    conflicts = ConflictDetection(isNew: entry.hold == nil, host, on: setting.loop)
    host.onEvent = { [weak self] in self?.handle($0) }
    hooks.changed = { [weak self] in self?.reportHealth() }
    conflicts.changed = { [weak self] in
      self?.controlUnit()
      self?.reportHealth()
    }
  }

  func start(_ entry: ServiceEntry) {
    configure(replacing: nil)
    follow(entry)
    host.connect()
  }

  /// The table has changed.
  func follow(_ entry: ServiceEntry) {
    isRetired = false
    let holder = entry.hold?.node
    conflicts.follow(isHeld: holder != nil, elsewhere: holder ?? ownID != ownID)
    defer { controlUnit() }
    isAssigned = holder != nil
    guard entry.service != service else { return }
    let old = service
    service = entry.service
    configure(replacing: old)
    reportHealth()
  }

  /// A running unit is left alone until the address is known to be free: it may be serving there,
  /// for example under keepalived.
  private func controlUnit() {
    if isAssigned || conflicts.state == .clear { unit?.takeControl() }
  }

  private var ownID: NodeID { setting.identity.node }

  private func configure(replacing old: ServiceAddress?) {
    host.greeting = { [service, setting] in Self.greeting(service, setting) }
    hooks.define(service.options)
    if service.check != old?.check { startChecking() }
    configureBalancer()
    let hasOtherUnit = service.options.unit != old?.options.unit
    if let old,
      hasOtherUnit || service.interface != old.interface || service.addresses != old.addresses
    {
      host.disconnect("the service address is being reconfigured")
    }
    guard hasOtherUnit else { return }
    _ = unit?.close()
    unit = service.options.unit.map { HostedUnit($0, at: service.address, setting) }
    unit?.changed = hooks.changed
    unit?.failed = { [weak self] in self?.giveUp(because: $0) }
    // The guard cannot vouch for the unit, so its word must not let a successor start early.
    host.leavesWill = unit == nil
  }

  /// It was removed from the table, and ends once it has been released.
  func retire() {
    isRetired = true
    endIfRetired()
  }

  /// Releases everything. Completes once the unit has stopped and the release hook is queued.
  func stop() -> EventLoopFuture<Void> {
    checker?.stop()
    pool?.stop()
    conflicts.stop()
    refusal?.task.cancel()
    nextReport?.cancel()
    let stopped = unit?.close() ?? setting.loop.makeSucceededVoidFuture()
    return stopped.assumeIsolated().flatMap { [self] in
      let isWillLate = !host.leavesWill && host.term != nil
      if isWillLate { host.leavesWill = true }
      host.stop()
      _ = hold.ended()
      hooks.released()
      // The guard speaks on this node's connections, which must not be closed before it has.
      return setting.loop.scheduleTask(in: .milliseconds(isWillLate ? 100 : 0)) {}.futureResult
    }.nonisolated()
  }

  // MARK: Holding

  func perform(_ action: ServiceAction) {
    switch action {
    case .claim(let number, let until):
      hold.ask(for: number)
      leaseEnd = until
      guard conflicts.state == .clear, obstacle == nil,
        host.claim(Term(number), until: until) == nil
      else { return endHold(.refused(number)) }
    case .renew(let number, let until):
      leaseEnd = until
      host.renew(Term(number), until: until)
      unit?.renew(Term(number), until: until)
    // Only the guard's confirmation counts here: the replica keeps its own clock for the rest.
    case .release(let number):
      _ = unit?.stop()
      host.release(Term(number))
    }
  }

  private static func greeting(
    _ service: ServiceAddress, _ setting: ServiceHost.Setting
  ) -> Result<GuardRequest, GuardLink.Fault> {
    var places: [GuardHello.Place] = []
    for address in service.addresses {
      guard setting.networks.contains(where: { $0.contains(address) }) else {
        return .failure(
          .init(
            description: """
              \(address) is outside this host's addresses.networks; allow its network on this \
              host (kvctl setup --networks)
              """))
      }
      if let network = HostInterface.subnet(of: address)?.network, network.isReserved(address) {
        return .failure(
          .init(description: "\(address) is the network or broadcast address of \(network)"))
      }
      let named = address == service.address ? service.interface : nil
      guard let interface = named ?? HostInterface.reaching(address) else {
        return .failure(
          .init(description: "no interface of this host is in the network of \(address)"))
      }
      places.append(.init(address: address, interface: interface))
    }
    let hello = GuardHello(
      cluster: setting.identity.cluster, node: setting.identity.node, places: places,
      lifetimeSeconds: setting.lifetime, port: setting.port)
    return .success(.serve(hello))
  }

  private func handle(_ event: AddressHost.Event) {
    switch event {
    case .ready(let standings):
      if standings.contains(where: { $0.tier != .gate }) {
        offer(.serviceSlack(.seconds(UInt64(setting.lifetime)) + .milliseconds(1300)))
      }
      forwarding = nil
      conflicts.start()
      updateForwarding()
    case .changed: reportHealth()
    case .detected(let user): conflicts.detected(user)
    case .claimed(let term):
      setting.log.notice("holds \(service.address) (\(service.name))")
      offer(.service(service.address, .claimed(term.number)))
      guard hold.claimed(term.number) != nil else { return }
      unit?.start(term, until: leaseEnd)
      hooks.claimed(service, hold: term.number)
    case .refused(let term, let refusal):
      if case .conflict(let user) = refusal {
        conflicts.met(user)
      } else if refusal != .busy {
        standAside(because: refusal.sentence)
      }
      endHold(.refused(term.number))
    case .lost(let term, let loss):
      guard let term else { return }
      setting.log.error("lost \(service.address): \(loss)")
      endHold(.released(term.number), .refused(term.number))
    // The replica heeds the first if it asked for the release, and the second after `giveUp`.
    case .released(let term): endHold(.released(term.number), .refused(term.number))
    case .disconnected:
      if hold.number != nil { endHold(.guardGone) }
      reportHealth()
    }
  }

  /// Releases the address, although the log still assigns it to this node.
  private func giveUp(because reason: String) {
    setting.log.error("releasing \(service.address): \(reason)")
    standAside(because: reason)
    if let term = host.term { host.release(term) }
  }

  /// The replica hears of it only once the unit has stopped, because it then tells the leader.
  private func endHold(_ events: ServiceEvent...) {
    if hold.ended() != nil {
      setting.log.notice("has released \(service.address) (\(service.name))")
      hooks.released()
    }
    let stopped = unit?.stop() ?? setting.loop.makeSucceededVoidFuture()
    stopped.assumeIsolated().whenComplete { [self] _ in
      for event in events { offer(.service(service.address, event)) }
      endIfRetired()
    }
  }

  private func endIfRetired() {
    guard isRetired, hold.number == nil else { return }
    isRetired = false
    _ = stop()
    ended()
  }

  // MARK: Balancing

  private func configureBalancer() {
    if let balancer = service.options.balancer {
      if let pool {
        pool.define(balancer)
      } else {
        pool = BackendPool(balancer, on: service.address, setting)
      }
      pool?.changed = { [weak self] in self?.updateForwarding() }
    } else {
      pool.take()?.stop()
    }
    if host.obstacle == nil { updateForwarding() }
  }

  private func updateForwarding() {
    if host.obstacle == nil, forwarding != pool?.forwarding, host.send(.forward(pool?.forwarding)) {
      forwarding = pool?.forwarding
    }
    reportHealth()
  }

  // MARK: Health

  private func startChecking() {
    checker?.stop()
    checker = service.check.map { check in
      HealthChecker(check, programs: setting.programs, on: setting.loop) { [weak self] in
        self?.reportHealth()
      }
    }
    checker?.start()
  }

  /// Another host may be able to do what this one cannot; it offers itself again after a while.
  private func standAside(because reason: String) {
    refusal?.task.cancel()
    let task = setting.loop.schedule(after: .seconds(10)) { [weak self] in
      self?.refusal = nil
      self?.reportHealth()
    }
    refusal = (reason, task)
    reportHealth()
  }

  /// Why this host cannot hold the address.
  private var obstacle: String? {
    if let reason = host.obstacle ?? unit?.obstacle { return reason }
    guard host.hasCarrier else {
      return "the link is down on this host's interface for the address; see ip link show"
    }
    guard case .conflict(let user) = conflicts.state else { return refusal?.reason }
    return "another host, \(user), uses the address; remove it from that host"
  }

  /// Tells the leader, through the replica, whether this node could hold the address.
  private func reportHealth() {
    let missingHook = service.hook.flatMap(hooks.obstacle)
    nextReport?.cancel()
    if missingHook != nil {
      nextReport = setting.loop.schedule(after: .seconds(1)) { [weak self] in self?.reportHealth() }
    }
    let hook = hooks.schedule.health(obstacle: missingHook)
    let findings = [checker?.verdict.health, hook, pool?.health].compactMap(\.self)
    var health: ServiceHealth? =
      findings.first { $0.state != .healthy } ?? findings.last ?? ServiceHealth(.healthy)
    if conflicts.state == .probing || unit?.isPending == true {
      // Unknown makes the leader wait for this node. `failing` would let it assign the address.
      health = missingHook.map { ServiceHealth(.unable, $0) }
    }
    if let obstacle { health = ServiceHealth(.unable, obstacle) }
    offer(.service(service.address, .health(health)))
  }
}

extension IPNetwork {
  /// RFC 3021 exempts /31.
  fileprivate func isReserved(_ address: IPAddress) -> Bool {
    guard address.family == .v4, length < 31 else { return false }
    let mask = UInt32.max >> length
    return [0, mask].contains(address.bytes.reduce(0) { $0 << 8 | UInt32($1) } & mask)
  }
}
