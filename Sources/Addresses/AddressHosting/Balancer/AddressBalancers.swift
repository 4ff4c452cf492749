internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes

/// The load balancers of one address. A holder reports their status and flows for the other nodes.
struct AddressBalancers: Sendable {
  private let address: IPAddress
  private let networks: [IPNetwork]
  private var pools: [BackendPool] = []
  /// The assignment under which this host forwards.
  private var assignment: UInt64?
  private var flowCopyProblem: String?
  private var reportedRules: [PortForwardingRule] = []
  private var reportedHealth: ServiceHealth?
  private var reportAt = Instant.distantFuture

  init(_ address: IPAddress, networks: [IPNetwork]) {
    (self.address, self.networks) = (address, networks)
  }

  var rules: [PortForwardingRule] { pools.compactMap(\.rule) }
  var isChecked: Bool { pools.allSatisfy(\.isChecked) }
  var nextDeadline: Instant { pools.reduce(reportAt) { min($0, $1.nextDeadline) } }

  /// The worst of the load balancers' health, or nil if there is none.
  var health: ServiceHealth? {
    guard pools.count > 1 else { return pools.first?.health }
    let states = pools.map(\.health.state)
    let worst = [.failing, .unknown].first(where: states.contains) ?? .healthy
    let remarks = pools.filter { $0.health.state == worst }.map {
      "\($0.config.listener): \($0.health.remark)"
    }
    var health = ServiceHealth(worst, remarks.joined(separator: "; "))
    if worst == .failing { health.servedPorts = UInt8(states.count { $0 != .failing }) }
    return health
  }

  mutating func reconcile(
    _ configs: [LoadBalancerConfig], under assignment: UInt64?, _ guarded: GuardedAddresses?,
    _ context: inout HostingContext
  ) {
    guard !configs.isEmpty || !pools.isEmpty else { return }
    let now = context.now
    if !configs.elementsEqual(pools, by: { $0.listener == $1.config.listener }) {
      var old = pools
      pools = configs.map { config in
        old.firstIndex { $0.config.listener == config.listener }.map { old.remove(at: $0) }
          ?? BackendPool(config, at: address, networks: networks)
      }
      for index in old.indices { old[index].cancel(&context) }
    }
    let role = BackendPool.Role(
      isHolder: assignment != nil, source: guarded?.source,
      isHostHealthy: guarded?.readiness(at: now).status == .isTrue
        && guarded?.traffic(at: now).status == .isTrue)
    for index in pools.indices {
      pools[index].configure(configs[index], as: role, &context)
      pools[index].step(nil, &context)
    }
    self.assignment = assignment
    guard let assignment, !pools.isEmpty else {
      (reportedRules, reportAt, flowCopyProblem) = ([], .distantFuture, nil)
      return
    }
    // Report the backends before this host's health, so that standbys update their own in time.
    guard now >= reportAt || rules != reportedRules || health != reportedHealth else { return }
    (reportedRules, reportedHealth, reportAt) = (rules, health, now + BalancerStatus.interval)
    let statuses = pools.map { pool in
      var status = pool.status(at: now)
      if let flowCopyProblem { status.warnings.append(flowCopyProblem) }
      return status
    }
    context.report(.balancer(BalancerUpdate(address, assignment: assignment, .status(statuses))))
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    switch event {
    case .finished, .registrations:
      for index in pools.indices { pools[index].step(event, &context) }
    case .reply(_, .backends(let found, let time)):
      guard let index = pools.firstIndex(where: { $0.config.listener == found.first?.listener })
      else { return }
      pools[index].record(found, from: time, at: context.now)
    case .reply(_, .flows(let chunk)):
      guard let assignment else { return }
      context.report(.balancer(BalancerUpdate(address, assignment: assignment, .flows(chunk))))
    case .reply(_, .flowCopyProblem(let problem)): flowCopyProblem = problem
    case .reply, .closed, .programFailed, .peersChanged: break
    }
  }

  /// Takes in another node's status of the load balancers that it holds.
  mutating func adopt(_ statuses: [BalancerStatus], at now: Instant) {
    for status in statuses {
      guard let index = pools.firstIndex(where: { $0.config.listener == status.listener })
      else { continue }
      pools[index].adopt(status, at: now)
    }
  }
}
