package import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

extension ClusterStatus {
  /// Checks a service address against the cluster's level and its own addresses.
  package func validate(_ service: ServiceAddress) throws(DefinitionError) {
    guard level >= .extendedChecks || !service.needsLevel7 else {
      let (key, subject) =
        service.options.isQuorumOptional
        ? ("quorum", "optional needs")
        : ("check", "several checks, a program's arguments and process checks need")
      throw DefinitionError(
        key,
        "\(subject) feature \(FeatureLevel.extendedChecks), but the cluster is at \(level): "
          + "upgrade every node, then run kvctl cluster upgrade")
    }
    var used = nodes.flatMap { node in
      addresses(of: node).map { ($0, "an address of node \(node.id.number)") }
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
        for node in eligible where addresses(of: node).contains(server.address) {
          throw DefinitionError(
            server == balancer.fallback ? "fallback" : "backends",
            "\(server.endpoint) is on node \(node.id.number), which may hold the address and so "
              + "cannot be a backend in direct mode: list the other nodes in nodes, or use mode nat"
          ).inBalancer(index)
        }
      }
    }
  }

  /// Includes the addresses of its host names, which the node that made this status has resolved.
  private func addresses(of node: NodeStatus) -> [IPAddress] {
    [node.clientAddress, node.peerAddress].compactMap { HostPort($0)?.host }.flatMap { host in
      IPAddress(host).map { [$0] } ?? nodes.flatMap { $0.details?.memberNames[host] ?? [] }
    }
  }
}

private func host(of endpoint: String) -> IPAddress? {
  HostPort(endpoint[...]).flatMap { IPAddress($0.host) }
}
