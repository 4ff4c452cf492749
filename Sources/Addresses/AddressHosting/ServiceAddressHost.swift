package import AddressOwnership
package import ClientProtocol
package import Determinism
internal import GuardProtocol
package import NetworkTypes
package import RaftTypes

/// Holds the service addresses that are assigned to this node, keeps it able to take over the
/// others, and reports its health for each.
package struct ServiceAddressHost: HostReconciler, Sendable {
  package struct Settings: Sendable {
    let cluster: ClusterID
    let node: NodeID
    /// The networks in which this host may hold addresses and have backends.
    let networks: [IPNetwork]
    let port: UInt16
    /// How long the kernel keeps an address without a renewal. It outlasts the sublease, so that
    /// the fence is what ends a hold.
    let lifetimeSeconds: UInt8
    let heartbeatInterval: TimeSpan
    package var firstHookRetry = TimeSpan.seconds(5)

    package init(
      cluster: ClusterID, node: NodeID, networks: [IPNetwork], port: UInt16,
      times: ServiceAddressTiming
    ) {
      (self.cluster, self.node, self.networks, self.port) = (cluster, node, networks, port)
      lifetimeSeconds = GuardHello.lifetime(outlasting: times.sublease)
      let allowed = GuardProtocol.Limits.heartbeatInterval
      heartbeatInterval = min(max(times.heartbeatInterval, allowed.lowerBound), allowed.upperBound)
    }

    func hello(_ addresses: [GuardHello.InterfaceAddress], lifetimeSeconds: UInt8) -> GuardHello {
      GuardHello(
        cluster: cluster, node: node, addresses: addresses, lifetimeSeconds: lifetimeSeconds,
        port: port)
    }

    func allows(_ address: IPAddress) -> Bool { networks.contains { $0.contains(address) } }
  }

  private let settings: Settings
  private var addresses = SortedMap<IPAddress, HostedAddress>()
  private var context: HostingContext
  private var isStopping = false
  /// When to show vipguard again that the checks of its candidacies are running.
  private var keepAliveAt = Instant.distantFuture
  /// When to call `tick`. May be earlier than needed, because only `tick` recomputes it in full.
  package private(set) var nextDeadline = Instant.distantFuture

  package init(_ settings: Settings, seed: UInt64) {
    self.settings = settings
    context = HostingContext(seed: seed)
  }

  /// Runs the release hooks that an earlier process left undone. Call this first.
  /// - Parameter pinned: the addresses that it may have left pinned. Their hooks wait for vipguard.
  package mutating func start(
    unreleased hooks: [AssignmentHook], pinned: SortedMap<IPAddress, PinMarker> = SortedMap(),
    at now: Instant
  ) {
    for address in hooks.compactMap({ IPAddress($0.address) }) + pinned.keys
    where addresses[address] == nil {
      addresses[address] = HostedAddress(
        address, settings, unreleased: hooks.first { IPAddress($0.address) == address },
        marker: pinned[address])
      if let entry = pinned[address]?.entry(of: settings.node) {
        context.report(.service(address, .recorded(entry)))
      }
      step(address, at: now) { _, _ in }
    }
  }

  /// Sets the definitions and assignments. An address that is left out is released and forgotten.
  package mutating func update(_ entries: [ServiceAddressEntry], at now: Instant) {
    guard !isStopping else { return }
    let wanted = SortedMap(entries.map { ($0.service.address, $0) })
    for address in wanted.keys where addresses[address] == nil {
      addresses[address] = HostedAddress(address, settings)
    }
    for address in addresses.keys where addresses[address]?.entry != wanted[address] {
      step(address, at: now) { $0.update(wanted[address], &$1) }
    }
  }

  /// Each claim ends with exactly one of the events `refused`, `released` and `guardGone`.
  package mutating func perform(
    _ action: AddressLeaseAction, on address: IPAddress, at now: Instant
  ) {
    if case .election(.vouch(let holders, let time)) = action {
      return vouch(for: holders, at: time, now: now)
    }
    if addresses[address] == nil {
      switch action {
      case .claim(let number, _): context.report(.service(address, .refused(number)))
      case .pin, .forcePin:
        context.report(
          .service(address, .pinFinished(failure: "this node does not serve \(address)")))
      case .renew, .release, .unpin, .probe, .election: break
      }
    }
    step(address, at: now) { $0.perform(action, &$1) }
  }

  private mutating func vouch(
    for holders: SortedMap<IPAddress, NodeID>, at time: Instant, now: Instant
  ) {
    keepAliveAt = .distantFuture
    for address in addresses.keys {
      let isSent = addresses.update(address) { hosted in
        guard hosted.guarded?.channel.election.view != nil else { return false }
        hosted.guarded?.channel.send(.vouch(holders, at: time), &context)
        return true
      }
      if isSent == true {
        keepAliveAt = now + HostCondition.reportInterval
        return
      }
    }
  }

  /// Takes in an update from the node that holds the address.
  package mutating func receive(_ update: BalancerUpdate, at now: Instant) {
    step(update.address, at: now) { $0.receive(update.content, &$1) }
  }

  /// Stops the units, releases the addresses and runs the release hooks, until `hasStopped`.
  /// What is pinned stays.
  package mutating func stop(at now: Instant) {
    isStopping = true
    for address in addresses.keys { step(address, at: now) { $0.stop(&$1) } }
  }

  package var hasStopped: Bool { isStopping && addresses.isEmpty }

  package mutating func handle(_ event: HostingEvent, at now: Instant) {
    guard let source = event.source else {
      for address in addresses.keys { step(address, at: now) { $0.handle(event, &$1) } }
      return
    }
    guard let address = context.owners[source] else { return }
    step(address, at: now, after: event) { $0.handle(event, &$1) }
  }

  package mutating func tick(at now: Instant) {
    var due: [IPAddress] = []
    if now >= keepAliveAt { vouch(for: SortedMap(), at: now, now: now) }
    var next = keepAliveAt
    addresses.updateAll { address, hosted in
      if hosted.nextDeadline <= now {
        due.append(address)
      } else {
        next = min(next, hosted.nextDeadline)
      }
    }
    nextDeadline = next
    for address in due { step(address, at: now) { _, _ in } }
  }

  package mutating func takeActions() -> [HostingAction] { context.takeActions() }

  private mutating func step(
    _ address: IPAddress, at now: Instant, after event: HostingEvent? = nil,
    _ change: (inout HostedAddress, inout HostingContext) -> Void
  ) {
    (context.now, context.owner) = (now, address)
    let isFinished = addresses.update(address) { hosted in
      let isRoutine = event.map { hosted.isRoutine($0, at: now) } == true
      change(&hosted, &context)
      if isRoutine { return false }
      hosted.reconcile(&context)
      if hosted.election.isActive {
        keepAliveAt = min(keepAliveAt, now + HostCondition.reportInterval)
      }
      nextDeadline = min(nextDeadline, hosted.nextDeadline, keepAliveAt)
      return hosted.isFinished(at: now)
    }
    if isFinished == true { addresses[address] = nil }
  }
}
