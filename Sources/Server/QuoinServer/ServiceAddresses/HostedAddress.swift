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

/// Manages one service address (floating IP) on this host, including its vipguard connection,
/// health checks, hooks, systemd unit and load balancer.
final class HostedAddress {
  let host: VIPGuardClient
  /// Called once after the address has been removed from the cluster's address table and this host
  /// has released it.
  var ended: () -> Void = {}

  private var service: ServiceAddress
  private let context: LocalServiceAddressManager.SharedDependencies
  private let submit: (ReplicaInput) -> Void
  private let hooks: ServiceAddressHooks
  private let conflicts: AddressConflictDetector
  private var checker: HealthChecker?
  private var unit: SystemdUnitLeaseClient?
  private var pool: BackendPool?
  /// The port forwarding rule most recently sent to the vipguard helper.
  private var forwarding: PortForwardingRule?
  /// The reason that this node recently failed to acquire or keep the address. The node reports
  /// that it cannot hold the address until the timer `task` clears this value.
  private var rejection: (reason: String, task: Scheduled<Void>)?
  private var nextReport: Scheduled<Void>?
  private var claimState = AddressClaimState()
  private var leaseEnd = Instant(nanoseconds: 0)
  private var isAssigned = false
  private var isRetired = false

  init(
    _ entry: ServiceAddressEntry, _ context: LocalServiceAddressManager.SharedDependencies,
    hooks runner: HookRunner,
    submit: @escaping (ReplicaInput) -> Void
  ) {
    (service, self.context, self.submit) = (entry.service, context, submit)
    hooks = ServiceAddressHooks(runner, context)
    host = VIPGuardClient(guardSocket: context.guardSocket, on: context.loop, log: context.log) {
      .assignmentReleased($0.number)
    }
    conflicts = AddressConflictDetector(isNew: entry.hold == nil, host, on: context.loop)
    host.onEvent = { [weak self] in self?.handle($0) }
    hooks.changed = { [weak self] in self?.reportHealth() }
    conflicts.changed = { [weak self] in
      self?.controlUnit()
      self?.reportHealth()
    }
  }

  func start(_ entry: ServiceAddressEntry) {
    configure(replacing: nil)
    update(entry)
    host.connect()
  }

  /// Applies the latest configuration and assignment of this address from the cluster's address
  /// table.
  func update(_ entry: ServiceAddressEntry) {
    isRetired = false
    let holder = entry.hold?.node
    conflicts.update(isHeld: holder != nil, elsewhere: holder ?? ownID != ownID)
    defer { controlUnit() }
    isAssigned = holder != nil
    guard entry.service != service else { return }
    let old = service
    service = entry.service
    configure(replacing: old)
    reportHealth()
  }

  /// Takes control of the address's systemd unit once the address is assigned to a member or known
  /// to be unused. Taking control stops the unit, so doing it earlier could interrupt a service
  /// that still uses the address, for example under keepalived.
  private func controlUnit() {
    if isAssigned || conflicts.state == .clear { unit?.takeControl() }
  }

  private var ownID: NodeID { context.identity.node }

  private func configure(replacing old: ServiceAddress?) {
    host.handshake = { [service, context] in Self.handshake(service, context) }
    hooks.configure(service.options)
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
    unit = service.options.unit.map { SystemdUnitLeaseClient($0, at: service.address, context) }
    unit?.changed = hooks.changed
    unit?.failed = { [weak self] in self?.giveUp(because: $0) }
    // If the address has a systemd unit, vipguard must not notify peers when it releases the
    // address. It cannot confirm that the unit has stopped, so the next holder could start its own
    // unit while this one is still running.
    host.sendsReleaseNotice = unit == nil
  }

  /// Handles the address's removal from the cluster's address table. This object stops as soon as
  /// the host has released the address.
  func retire() {
    isRetired = true
    endIfRetired()
  }

  /// Stops the health checks and releases the address. The future completes once the systemd unit
  /// has stopped and the release hook is queued.
  func stop() -> EventLoopFuture<Void> {
    checker?.stop()
    pool?.stop()
    conflicts.stop()
    rejection?.task.cancel()
    nextReport?.cancel()
    let stopped = unit?.close() ?? context.loop.makeSucceededVoidFuture()
    return stopped.assumeIsolated().flatMap { [self] in
      let isNoticeDeferred = !host.sendsReleaseNotice && host.term != nil
      if isNoticeDeferred { host.sendsReleaseNotice = true }
      host.stop()
      _ = claimState.ended()
      hooks.released()
      // If the release notice was withheld until the systemd unit stopped, give vipguard 100 ms to
      // send it. It uses this node's peer connections, so they must not be closed yet.
      return context.loop.scheduleTask(in: .milliseconds(isNoticeDeferred ? 100 : 0)) {}
        .futureResult
    }.nonisolated()
  }

  // MARK: Holding

  func perform(_ action: AddressLeaseAction) {
    switch action {
    case .claim(let number, let until):
      claimState.beginClaim(for: number)
      leaseEnd = until
      guard conflicts.state == .clear, problem == nil,
        host.claim(Term(number), until: until) == nil
      else { return endAssignment(.refused(number)) }
    case .renew(let number, let until):
      leaseEnd = until
      host.renew(Term(number), until: until)
      unit?.renew(Term(number), until: until)
    // Ignore the future from `host.release`, which also completes on lease expiry. Only a release
    // that vipguard confirms is reported to the replica, because the replica tracks lease expiry
    // itself.
    case .release(let number):
      _ = unit?.stop()
      host.release(Term(number))
    }
  }

  private static func handshake(
    _ service: ServiceAddress, _ context: LocalServiceAddressManager.SharedDependencies
  ) -> Result<GuardRequest, VIPGuardConnection.ConnectionError> {
    var addresses: [GuardHello.InterfaceAddress] = []
    for address in service.addresses {
      guard context.networks.contains(where: { $0.contains(address) }) else {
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
      addresses.append(.init(address: address, interface: interface))
    }
    let hello = GuardHello(
      cluster: context.identity.cluster, node: context.identity.node, addresses: addresses,
      lifetimeSeconds: context.lifetime, port: context.port)
    return .success(.serve(hello))
  }

  private func handle(_ event: VIPGuardClient.Event) {
    switch event {
    case .ready(let statuses):
      if statuses.contains(where: { $0.tier != .fence }) {
        submit(.serviceExpiryMargin(.seconds(UInt64(context.lifetime)) + .milliseconds(1300)))
      }
      forwarding = nil
      conflicts.start()
      updateForwarding()
    case .changed: reportHealth()
    case .detected(let user): conflicts.detected(user)
    case .claimed(let term):
      context.log.notice("holds \(service.address) (\(service.name))")
      submit(.service(service.address, .claimed(term.number)))
      guard claimState.claimed(term.number) != nil else { return }
      unit?.start(term, until: leaseEnd)
      hooks.claimed(service, assignment: term.number)
    case .refused(let term, let rejection):
      if case .conflict(let user) = rejection {
        conflicts.recordConflict(user)
      } else if rejection != .busy {
        suspendCandidacy(because: rejection.message)
      }
      endAssignment(.refused(term.number))
    case .lost(let term, let loss):
      guard let term else { return }
      context.log.error("lost \(service.address): \(loss)")
      endAssignment(.released(term.number), .refused(term.number))
    // Send both events. The replica acts on `.released` if it requested the release, and on
    // `.refused` if this host initiated the release through `giveUp`.
    case .released(let term): endAssignment(.released(term.number), .refused(term.number))
    case .disconnected:
      if claimState.number != nil { endAssignment(.guardGone) }
      reportHealth()
    }
  }

  /// Releases the address after a local failure, even though the cluster still assigns it to this
  /// node.
  private func giveUp(because reason: String) {
    context.log.error("releasing \(service.address): \(reason)")
    suspendCandidacy(because: reason)
    if let term = host.term { host.release(term) }
  }

  /// Cleans up after this node loses or fails to acquire the address. `events` are sent to the
  /// replica only after the systemd unit has stopped, because the replica then tells the leader
  /// that the address was released.
  private func endAssignment(_ events: ServiceAddressEvent...) {
    if claimState.ended() != nil {
      context.log.notice("has released \(service.address) (\(service.name))")
      hooks.released()
    }
    let stopped = unit?.stop() ?? context.loop.makeSucceededVoidFuture()
    stopped.assumeIsolated().whenComplete { [self] _ in
      for event in events { submit(.service(service.address, event)) }
      endIfRetired()
    }
  }

  private func endIfRetired() {
    guard isRetired, claimState.number == nil else { return }
    isRetired = false
    _ = stop()
    ended()
  }

  // MARK: Balancing

  private func configureBalancer() {
    if let balancer = service.options.balancer {
      if let pool {
        pool.configure(balancer)
      } else {
        pool = BackendPool(balancer, on: service.address, context)
      }
      pool?.changed = { [weak self] in self?.updateForwarding() }
    } else {
      pool.take()?.stop()
    }
    if host.problem == nil { updateForwarding() }
  }

  private func updateForwarding() {
    if host.problem == nil, forwarding != pool?.forwarding, host.send(.forward(pool?.forwarding)) {
      forwarding = pool?.forwarding
    }
    reportHealth()
  }

  // MARK: Health

  private func startChecking() {
    checker?.stop()
    checker = service.check.map { check in
      HealthChecker(check, programs: context.programs, on: context.loop) { [weak self] in
        self?.reportHealth()
      }
    }
    checker?.start()
  }

  /// Reports this node as unable to hold the address for the next 10 s, so that the leader can try
  /// another host.
  private func suspendCandidacy(because reason: String) {
    rejection?.task.cancel()
    let task = context.loop.schedule(after: .seconds(10)) { [weak self] in
      self?.rejection = nil
      self?.reportHealth()
    }
    rejection = (reason, task)
    reportHealth()
  }

  /// Why this host cannot hold the address.
  private var problem: String? {
    if let reason = host.problem ?? unit?.problem { return reason }
    guard host.hasCarrier else {
      return "the link is down on this host's interface for the address; see ip link show"
    }
    guard case .conflict(let user) = conflicts.state else { return rejection?.reason }
    return "another host, \(user), uses the address; remove it from that host"
  }

  /// Tells the leader, through the replica, whether this node could hold the address.
  private func reportHealth() {
    let missingHook = service.hook.flatMap(hooks.problem)
    nextReport?.cancel()
    if missingHook != nil {
      nextReport = context.loop.schedule(after: .seconds(1)) { [weak self] in self?.reportHealth() }
    }
    let hook = hooks.schedule.health(setupFailure: missingHook)
    let results = [checker?.tracker.health, hook, pool?.health].compactMap(\.self)
    var health: ServiceHealth? =
      results.first { $0.state != .healthy } ?? results.last ?? ServiceHealth(.healthy)
    if conflicts.state == .probing || unit?.isPending == true {
      // While the initial checks are pending, report the health as unknown (nil) unless the hook
      // program is missing. The leader waits for a node with unknown health, whereas `failing`
      // would let it assign the address right away.
      health = missingHook.map { ServiceHealth(.unable, $0) }
    }
    if let problem { health = ServiceHealth(.unable, problem) }
    submit(.service(service.address, .health(health)))
  }
}

extension IPNetwork {
  /// Whether `address` is the network or broadcast address of this IPv4 subnet. A /31 subnet has
  /// neither (RFC 3021).
  fileprivate func isReserved(_ address: IPAddress) -> Bool {
    guard address.family == .v4, length < 31 else { return false }
    let mask = UInt32.max >> length
    return [0, mask].contains(address.bytes.reduce(0) { $0 << 8 | UInt32($1) } & mask)
  }
}
