internal import ClientProtocol
package import KeyValueClient
internal import NetworkTypes
internal import RaftTypes

/// Finds out why a definition that was just stored may not work as its author expects.
package struct DefinitionWarnings {
  private let definition: ServiceAddressDefinition

  package init(_ definition: ServiceAddressDefinition) {
    self.definition = (try? definition.canonical()) ?? definition
  }

  package func gather(from cluster: KeyValueClient) async throws -> [String] {
    let (address, named) = (definition.address, definition.nodes)
    let members = try await cluster.members().members
    let known = members.map(\.id)
    let nonMembers = named.filter { !known.contains($0) }.map {
      "node \($0.number) is not a member of the cluster, so it cannot hold the address; see "
        + "kvctl member ls"
    }
    let list = try await freshHealth(in: cluster)
    guard !list.nodes.isEmpty else {
      return nonMembers + [
        "addresses.networks is not set on any node; set it with kvctl setup --networks"
      ]
    }
    let eligible = list.nodes.filter { named.isEmpty || named.contains($0.id) }
    let problems = eligible.compactMap { node in
      node.health.first { $0.address == address && [.failing, .unable].contains($0.state) }
        .map { "node \(node.id.number): \($0.remark)" }
    }
    let absent = named.filter { node in
      known.contains(node) && !list.nodes.contains { $0.id == node && $0.sinceLastReport != nil }
    }.map { "node \($0.number) is down, is a witness, or has no addresses.networks" }
    // A unit's takeover may wait indefinitely, unlike the conflict probe of every new address.
    let waits = list.addresses
      .filter { $0.address == address && definition.unit != nil && !list.isServing($0) }
      .map { "for now, \(address) \(list.condition(of: $0).problem)" }
    let hosts = members.filter { eligible.map(\.id).contains($0.id) }
      .flatMap { [$0.peerAddress, $0.clientAddress] }
    return nonMembers + problems + absent + waits + backends(onHostsOf: hosts)
  }

  /// A holder answers for its own backend locally, so no other node can continue the connection.
  package func backends(onHostsOf endpoints: [String]) -> [String] {
    let hosts = endpoints.compactMap { HostPort($0[...]) }.compactMap { IPAddress($0.host) }
    let local = definition.balancers.filter { $0.mode != .direct }
      .flatMap { $0.backends + [$0.fallback].compactMap(\.self) }
      .compactMap { LoadBalancerConfig.Backend($0) }.filter { hosts.contains($0.address) }
    return Set(local.map(\.endpoint)).sorted().map {
      "backend \($0) is on a host that may hold \(definition.address), so its connections break "
        + "at a failover or move; run it on another host, or leave that node out of --nodes"
    }
  }

  /// Waits for fresh health reports, which every node sends several times a second. A node reports
  /// a missing check program only after it has probed a new address for conflicts.
  private func freshHealth(in cluster: KeyValueClient) async throws -> ServiceAddressList {
    let hasProgram = definition.check?.hasPrefix("program:") == true
    let deadline = ContinuousClock.now + (hasProgram ? Limits.firstCheckWait : .zero)
    while true {
      try await Task.sleep(for: .milliseconds(400))
      let list = try await cluster.serviceAddresses()
      let hasResult = list.nodes.flatMap(\.health).contains {
        $0.address == definition.address && [.healthy, .failing, .unable].contains($0.state)
      }
      if hasResult || list.nodes.isEmpty || ContinuousClock.now >= deadline { return list }
    }
  }
}
