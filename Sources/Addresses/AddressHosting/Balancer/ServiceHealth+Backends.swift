internal import ClientProtocol
internal import NetworkTypes

extension ServiceHealth {
  static let outsideNetworks = "outside addresses.networks"

  /// The health of one load balancer. It fails without an active backend, even with a fallback.
  /// - Parameter isComplete: false until the registrations have been read.
  init(backends all: [BalancerStatus.Backend], ignoredRegistrations: Int, isComplete: Bool) {
    let backends = all.filter { !$0.isFallback }
    let active = backends.count(where: \.isActive)
    var parts = ["\(active) of \(backends.count) backends active"]
    if active == 0, let fallback = all.first(where: { $0.isFallback && $0.verdict == .up }) {
      parts.append("using the fallback \(fallback.target)")
    }
    // Every user can read the remark, and a registered backend's endpoint is the value of a key.
    parts += all.filter { !$0.isRegistered }.compactMap { backend in
      if backend.verdict == .down, backend.remark != Self.outsideNetworks {
        return "\(backend.target) down (\(backend.remark))"
      }
      if backend.verdict == .up, backend.weight == 0 { return "\(backend.target) draining" }
      return backend.remark.isEmpty ? nil : "\(backend.target) \(backend.remark)"
    }.prefix(Limits.maxBackendsInRemark)
    if ignoredRegistrations > 0 { parts.append("ignored registrations: \(ignoredRegistrations)") }
    let isPending = !isComplete || backends.contains { $0.verdict == .pending && $0.weight > 0 }
    self.init(
      active > 0 ? .healthy : isPending ? .unknown : .failing, parts.joined(separator: ", "))
  }
}
