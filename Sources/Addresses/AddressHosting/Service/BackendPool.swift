internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

/// Tracks and checks the backends of a load balancer, configured or registered under a key prefix.
/// Standbys do so too, so that they forward the same way after a failover.
struct BackendPool: Sendable {
  private struct Member: Sendable {
    var backend: LoadBalancerConfig.Backend
    let isAllowed: Bool
    var monitor: HealthMonitor?

    var state: ServiceHealth.State { monitor?.health.state ?? .healthy }

    var problem: String? {
      guard isAllowed else { return "outside addresses.networks" }
      guard state == .healthy else { return state == .failing ? "down" : "not checked yet" }
      return backend.weight == 0 ? "draining" : nil
    }
  }

  /// Both are nil if the address has no load balancer.
  private(set) var forwarding: PortForwardingRule?
  private(set) var health: ServiceHealth?
  private(set) var nextDeadline = Instant.distantFuture

  private let networks: [IPNetwork]
  private var balancer: LoadBalancerConfig?
  private var members: [Member] = []
  private var reader: PeriodicTask?
  /// Nil until the prefix has been read.
  private var registrations: [String]?
  /// The input of `forwarding`, whose table takes milliseconds to compute.
  private var weighted: [LoadBalancerConfig.Backend]?

  /// - Parameter networks: where backends may be.
  init(networks: [IPNetwork]) { self.networks = networks }

  mutating func configure(_ new: LoadBalancerConfig?, _ context: inout HostingContext) {
    guard new != balancer else { return }
    if new?.prefix != balancer?.prefix {
      reader?.cancel(&context)
      registrations = nil
      reader = new?.prefix.map {
        PeriodicTask(.readRegistrations($0), every: Limits.registrationInterval)
      }
    }
    (balancer, weighted) = (new, nil)
    updateMembers(&context)
  }

  mutating func reconcile(_ context: inout HostingContext) {
    guard context.now >= nextDeadline else { return }
    reader?.reconcile(&context)
    updateMonitors { $0.reconcile(&context) }
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    if case .finished = event { updateMonitors { $0.handle(event, &context) } }
    guard case .registrations(let id, let values) = event, reader?.finish(id, &context) == true
    else { return }
    nextDeadline = context.now
    guard values != registrations else { return }
    registrations = values
    updateMembers(&context)
  }

  private mutating func updateMonitors(_ change: (inout HealthMonitor) -> Void) {
    var hasChanged = false
    nextDeadline = reader?.nextDeadline ?? .distantFuture
    for index in members.indices {
      guard var monitor = members[index].monitor.take() else { continue }
      let before = monitor.health.state
      change(&monitor)
      if monitor.health.state != before { hasChanged = true }
      nextDeadline = min(nextDeadline, monitor.nextDeadline)
      members[index].monitor = monitor
    }
    if hasChanged { publish() }
  }

  private mutating func updateMembers(_ context: inout HostingContext) {
    var backends = balancer?.backends ?? []
    for backend in (registrations ?? []).compactMap({ LoadBalancerConfig.Backend($0) })
    where backends.count < LoadBalancerConfig.maxBackends
      && !backends.contains(where: { ($0.address, $0.port) == (backend.address, backend.port) })
    {
      backends.append(backend)
    }
    var old = members.compactMap(\.monitor)
    members = backends.map { backend in
      let isAllowed = networks.contains { $0.contains(backend.address) }
      let monitor = (isAllowed ? check(of: backend) : nil).map { check in
        old.firstIndex { $0.check == check }.map { old.remove(at: $0) } ?? HealthMonitor(check)
      }
      return Member(backend: backend, isAllowed: isAllowed, monitor: monitor)
    }
    for index in old.indices { old[index].cancel(&context) }
    nextDeadline = context.now
    publish()
  }

  private func check(of backend: LoadBalancerConfig.Backend) -> HealthCheck? {
    let (address, port) = (backend.address, backend.port)
    return balancer?.check.map {
      HealthCheck($0 == "tcp" ? .tcp(address, port: port) : .http(address, port: port, path: $0))
    }
  }

  private mutating func publish() {
    guard let balancer else {
      (forwarding, health) = (nil, nil)
      return
    }
    let usable = members.filter(\.isAllowed).map { member in
      var backend = member.backend
      if member.state == .failing { backend.weight = 0 }
      return backend
    }
    if usable != weighted {
      weighted = usable
      forwarding = PortForwardingRule(
        port: balancer.port, isUDP: balancer.isUDP, seed: balancer.seed,
        targets: usable.map { PortForwardingRule.Target($0.address, port: $0.port) },
        buckets: LoadBalancerHashTable.assign(
          PortForwardingRule.bucketCount, to: usable, seed: balancer.seed))
    }
    let problems = members.compactMap { member in
      member.problem.map { "\(member.backend.endpoint) \($0)" }
    }
    let active = members.count - problems.count
    let isPending = usable.contains { $0.weight > 0 } || reader != nil && registrations == nil
    let summary = ["\(active) of \(members.count) backends active"] + problems.prefix(4)
    health = ServiceHealth(
      active > 0 ? .healthy : isPending ? .unknown : .failing, summary.joined(separator: ", "))
  }
}
