package import ClientProtocol
package import KeyValueClient
internal import LinuxNetwork
package import NetworkTypes
package import RaftTypes

/// What a machine must allow in order to hold the service addresses for which its node is eligible.
package struct StandbyRequirements {
  /// What `kvctl setup` has allowed on a machine.
  package struct Permissions {
    package var networks: [IPNetwork]
    package var forwarding: [IPAddress.Family] = []
    package var units: [String] = []

    package init(networks: [IPNetwork]) { self.networks = networks }

    /// The defaults of a new machine in the same subnet as `host`, an address of this one.
    package init(newMachineBeside host: String) {
      networks = IPAddress(host).flatMap(HostInterface.subnet).map { [$0.network] } ?? []
    }
  }

  private let services: [ServiceAddress]

  package init(of node: NodeID, for services: [ServiceAddress]) {
    self.services = services.filter { $0.allows(node) }
  }

  package init(of node: NodeID, in cluster: KeyValueClient) async throws {
    let addresses = try await cluster.serviceAddresses().addresses
    self.init(of: node, for: try addresses.compactMap { try $0.definition?.stored() })
  }

  var units: [String] { Set(services.compactMap(\.options.unit?.name)).sorted() }

  /// The arguments of `kvctl setup` that add what `permissions` lacks. An address outside this
  /// machine's subnets is listed by itself, because its prefix length is unknown.
  package func flags(beyond permissions: Permissions) -> [String] {
    let backends = services.flatMap(\.options.balancers).flatMap {
      $0.backends.map(\.address) + [$0.fallback?.address].compactMap(\.self)
    }
    var networks = permissions.networks
    for address in services.flatMap(\.addresses) + backends
    where !networks.contains(where: { $0.contains(address) }) {
      let network = HostInterface.subnet(of: address)?.network ?? IPNetwork("\(address)")
      if let network { networks.append(network) }
    }
    let needsForwarding = services.contains {
      !$0.options.balancers.isEmpty && !permissions.forwarding.contains($0.address.family)
    }
    var flags = needsForwarding ? ["--balancer"] : []
    if networks != permissions.networks {
      flags += ["--networks", networks.map(\.description).joined(separator: ",")]
    }
    return flags + units.filter { !permissions.units.contains($0) }.flatMap { ["--unit", $0] }
  }
}
