internal import ClientProtocol
internal import NetworkTypes

extension ServiceAddressDefinition.Balancer {
  typealias Backend = LoadBalancerConfig.Backend

  /// Sets the weight of a backend (`IP:PORT`) to 0, and keeps the old weight in `drained`.
  /// - Returns: Whether `backends` lists it.
  @discardableResult
  public mutating func drain(_ backend: String) -> Bool {
    guard let (index, found) = Self.find(backend, in: backends) else { return false }
    guard found.weight > 0 else { return true }
    drained.removeAll { Backend($0)?.target == found.target }
    drained.append("\(found.endpoint)=\(found.weight)")
    backends[index] = "\(found.endpoint)=0"
    return true
  }

  /// Restores the weight that a backend had before `drain`, or 1 if that is unknown.
  /// - Returns: Whether `backends` lists it.
  @discardableResult
  public mutating func undrain(_ backend: String) -> Bool {
    guard let (index, found) = Self.find(backend, in: backends) else { return false }
    if found.weight == 0 {
      backends[index] = Self.find(backend, in: drained)?.1.description ?? found.endpoint
    }
    drained.removeAll { Backend($0)?.target == found.target }
    return true
  }

  private static func find(_ backend: String, in list: [String]) -> (Int, Backend)? {
    let target = Backend(backend)?.target
    for case (let index, let found?) in list.map({ Backend($0) }).enumerated()
    where found.target == target {
      return (index, found)
    }
    return nil
  }
}

extension ServiceAddressDefinition {
  /// Drains a backend (`IP:PORT`) in every balancer, and returns whether any lists it.
  @discardableResult
  public mutating func drain(_ backend: String) -> Bool {
    balancers.indices.map { balancers[$0].drain(backend) }.contains(true)
  }

  /// Reverses `drain`, and returns whether any balancer lists the backend.
  @discardableResult
  public mutating func undrain(_ backend: String) -> Bool {
    balancers.indices.map { balancers[$0].undrain(backend) }.contains(true)
  }

  /// A copy with the weights in `drained` restored.
  package func withoutDrains() -> Self {
    var copy = self
    for (index, balancer) in balancers.enumerated() {
      for backend in balancer.drained { copy.balancers[index].undrain(backend) }
    }
    return copy
  }

  /// A copy in which the backends that are drained in `old` are drained too.
  package func keepingDrains(of old: Self) -> Self {
    var copy = self
    for (index, balancer) in balancers.enumerated() {
      for backend in old.balancer(balancer.listener)?.drained ?? [] {
        copy.balancers[index].drain(backend)
      }
    }
    return copy
  }
}
