package import ClientProtocol
internal import NetworkTypes
internal import RaftTypes

extension ClusterStatus {
  package static let level5Rule =
    "needs feature \(FeatureLevel.addressConditions): upgrade every node and run kvctl cluster "
    + "upgrade"

  /// Checks a service address against the cluster's feature level and its own addresses.
  package func validate(_ service: ServiceAddress) throws(DefinitionError) {
    if level < .pathProbes, let key = service.options.level6Field {
      let subject =
        key == "group"
        ? "a group of more than 7 addresses" : key == "backends" ? "a weight above 32" : key
      throw DefinitionError(
        key,
        "\(subject) needs feature \(FeatureLevel.pathProbes): upgrade every node and run "
          + "kvctl cluster upgrade")
    }
    if level < .addressConditions { try Self.rejectLevel5Settings(of: service) }
    var used = nodes.flatMap { node in
      node.knownAddresses.map { ($0, "an address of node \(node.id.number)") }
    }
    if let address = vip.flatMap({ host(of: $0.address) }) {
      used.append((address, "the cluster's own virtual IP"))
    }
    for (address, owner) in used where service.addresses.contains(address) {
      let key =
        address == service.address
        ? "address" : address == service.options.source ? "source" : "group"
      throw DefinitionError(key, "\(address) is \(owner): choose an unused address")
    }
    let eligible = nodes.filter { service.allows($0.id) && $0.details?.isWitness != true }
    for (index, balancer) in service.options.balancers.enumerated() where balancer.isDirect {
      for server in balancer.backends + [balancer.fallback].compactMap(\.self) {
        for node in eligible where node.knownAddresses.contains(server.address) {
          throw DefinitionError(
            server == balancer.fallback ? "fallback" : "backends",
            "\(server.endpoint) is on node \(node.id.number), which may hold the address and so "
              + "cannot be a backend in direct mode: list the other nodes in nodes, or use mode nat"
          ).inBalancer(index)
        }
      }
    }
  }

  private static func rejectLevel5Settings(of service: ServiceAddress) throws(DefinitionError) {
    guard service.options.startGrace == nil else {
      throw DefinitionError(
        "check", "a unit with a network check \(level5Rule), or use program:NAME")
    }
    let definition = ServiceAddressDefinition(service)
    if let key = definition.level5Keys.first { throw DefinitionError(key, "\(key) \(level5Rule)") }
    guard definition.balancers.count <= 1 else {
      throw DefinitionError("port", "a second balancer on an address \(level5Rule)").inBalancer(1)
    }
    if let key = definition.balancers.first?.level5Keys.first {
      throw DefinitionError(key, "the balancer's field \(key) \(level5Rule)").inBalancer(0)
    }
  }
}

extension NodeStatus {
  fileprivate var knownAddresses: [IPAddress] { [clientAddress, peerAddress].compactMap(host) }
}

private func host(of endpoint: String) -> IPAddress? {
  HostPort(endpoint[...]).flatMap { IPAddress($0.host) }
}
