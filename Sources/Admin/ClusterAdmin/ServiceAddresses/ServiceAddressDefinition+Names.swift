package import KeyValueClient

extension ServiceAddressDefinition {
  package var serviceName: String { name ?? address }

  package func name(of balancer: Balancer) -> String { balancer.name ?? serviceName }

  /// The balancer as `IP:PORT/PROTOCOL`, which is never ambiguous.
  package func endpoint(of balancer: Balancer) -> String {
    let host = address.contains(":") ? "[\(address)]" : address
    return "\(host):\(balancer.port)/\((balancer.transport ?? .tcp).rawValue)"
  }
}
