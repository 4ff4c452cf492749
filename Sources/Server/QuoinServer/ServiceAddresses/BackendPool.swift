import ClientProtocol
import Determinism
import KeyValueStore
import NIOCore
import NetworkTypes
import NodeRuntime
import VirtualIP

/// Tracks and health-checks the backends of one load balancer. Backends are either configured
/// directly or registered under a key prefix. Nodes that do not hold the balancer's address track
/// them too, so that traffic is forwarded the same way after a failover.
final class BackendPool {
  var changed: () -> Void = {}
  private(set) var forwarding: PortForwardingRule
  /// The pool's health, which is `failing` if no backend accepts connections. Its message lists
  /// inactive backends.
  private(set) var health = ServiceHealth(.healthy)

  private var balancer: LoadBalancerConfig
  private let family: IPAddress.Family
  private let context: LocalServiceAddressManager.SharedDependencies
  private var backends: [LoadBalancerConfig.Backend] = []
  private var checkers: [String: HealthChecker] = [:]
  private var next: Scheduled<Void>?

  init(
    _ balancer: LoadBalancerConfig, on address: IPAddress,
    _ context: LocalServiceAddressManager.SharedDependencies
  ) {
    (self.balancer, family, self.context) = (balancer, address.family, context)
    forwarding = PortForwardingRule(
      port: balancer.port, isUDP: false, seed: 0, targets: [], buckets: [])
    configure(balancer)
  }

  func configure(_ new: LoadBalancerConfig) {
    if new.check != balancer.check { stop() }
    balancer = new
    refresh(isForced: true)
  }

  func stop() {
    next?.cancel()
    for checker in checkers.values { checker.stop() }
    checkers = [:]
  }

  private func isAllowed(_ backend: LoadBalancerConfig.Backend) -> Bool {
    backend.address.family == family && context.networks.contains { $0.contains(backend.address) }
  }

  private func refresh(isForced: Bool = false) {
    next?.cancel()
    var found = balancer.backends
    if let prefix = balancer.prefix {
      next = context.loop.schedule(after: .milliseconds(500)) { [weak self] in self?.refresh() }
      for backend in context.values(prefix).compactMap({ LoadBalancerConfig.Backend($0) })
      where found.count < LoadBalancerConfig.maxBackends
        && !found.contains(where: { $0.endpoint == backend.endpoint })
      {
        found.append(backend)
      }
    }
    guard isForced || found != backends else { return }
    backends = found
    let wanted = found.filter(isAllowed)
    for (endpoint, checker) in checkers where !wanted.contains(where: { $0.endpoint == endpoint }) {
      checker.stop()
      checkers[endpoint] = nil
    }
    for backend in wanted where checkers[backend.endpoint] == nil { startChecking(backend) }
    publish()
  }

  private func startChecking(_ backend: LoadBalancerConfig.Backend) {
    guard let check = balancer.check else { return }
    let probe: HealthCheck.Probe =
      check == "tcp"
      ? .tcp(backend.address, port: backend.port)
      : .http(backend.address, port: backend.port, path: check)
    let checker = HealthChecker(HealthCheck(probe), programs: nil, on: context.loop) {
      [weak self] in self?.publish()
    }
    checkers[backend.endpoint] = checker
    checker.start()
  }

  private func isDown(_ backend: LoadBalancerConfig.Backend) -> Bool {
    checkers[backend.endpoint]?.tracker.health?.state == .failing
  }

  private func publish() {
    let usable = backends.filter(isAllowed).map { backend in
      var backend = backend
      if isDown(backend) { backend.weight = 0 }
      return backend
    }
    forwarding = PortForwardingRule(
      port: balancer.port, isUDP: balancer.isUDP, seed: balancer.seed,
      targets: usable.map { PortForwardingRule.Target($0.address, port: $0.port) },
      buckets: LoadBalancerHashTable.assign(
        PortForwardingRule.bucketCount, to: usable, seed: balancer.seed))
    let problems = backends.compactMap { backend -> String? in
      guard isAllowed(backend) else { return "\(backend.endpoint) outside addresses.networks" }
      if isDown(backend) { return "\(backend.endpoint) down" }
      return backend.weight == 0 ? "\(backend.endpoint) draining" : nil
    }
    let summary = "\(backends.count - problems.count) of \(backends.count) backends active"
    health = ServiceHealth(
      forwarding.buckets.isEmpty ? .failing : .healthy,
      ([summary] + problems.prefix(4)).joined(separator: ", "))
    changed()
  }
}

extension Store {
  /// Returns the backend registrations stored under a load balancer's key prefix. Values of 64
  /// bytes or more are skipped, because they are too long to describe a backend.
  func registrations(under prefix: String) -> [String] {
    let query = RangeQuery(
      range: .prefix(Array(prefix.utf8)[...]), limit: UInt32(2 * LoadBalancerConfig.maxBackends),
      maxBytes: 1 << 20)
    return ((try? read(query))?.items ?? []).filter { $0.value.count < 64 }
      .map { String(decoding: $0.value, as: UTF8.self).filter { !$0.isWhitespace } }
  }
}
