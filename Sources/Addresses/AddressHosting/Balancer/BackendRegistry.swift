internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

/// Reads the backends that have registered themselves under a key prefix.
struct BackendRegistry: Sendable {
  let prefix: String
  private var reader: PeriodicTask
  private var registrations: [BackendRegistration]?

  init(prefix: String) {
    self.prefix = prefix
    reader = PeriodicTask(.readRegistrations(prefix), every: Limits.registrationInterval)
  }

  var isRead: Bool { registrations != nil }
  var nextDeadline: Instant { reader.nextDeadline }

  /// - Returns: whether the registrations have changed.
  mutating func step(_ event: HostingEvent?, _ context: inout HostingContext) -> Bool {
    reader.reconcile(&context)
    guard case .registrations(let id, let found) = event, reader.finish(id, &context), let found,
      found != registrations
    else { return false }
    registrations = found
    return true
  }

  mutating func cancel(_ context: inout HostingContext) { reader.cancel(&context) }

  /// The usable backends that `balancer` does not list itself, and why others are ignored. A
  /// warning never quotes a value, which may be a secret under a mistyped prefix.
  func backends(of balancer: LoadBalancerConfig, at address: IPAddress) -> (
    backends: [LoadBalancerConfig.Backend], warnings: [String]
  ) {
    var backends: [LoadBalancerConfig.Backend] = []
    var warnings: [String] = []
    var known = (balancer.backends + [balancer.fallback].compactMap(\.self)).map(\.target)
    for registration in registrations ?? [] {
      func ignore(_ reason: String) { warnings.append("the key \(registration.key) \(reason)") }
      guard let backend = LoadBalancerConfig.Backend(registration.value) else {
        ignore("is malformed: its value must be IP:PORT or IP:PORT=WEIGHT")
        continue
      }
      guard !known.contains(backend.target) else { continue }
      if backend.address == address {
        ignore("names the balancer's own address")
      } else if backend.address.family != address.family {
        ignore("has the wrong IP version")
      } else if balancer.isDirect, backend.port != balancer.port {
        ignore("names another port than \(balancer.port), which direct mode cannot reach")
      } else if balancer.backends.count + backends.count >= LoadBalancerConfig.maxBackends {
        ignore("exceeds the limit of \(LoadBalancerConfig.maxBackends) backends")
      } else {
        backends.append(backend)
        known.append(backend.target)
      }
    }
    return (backends, warnings)
  }
}
