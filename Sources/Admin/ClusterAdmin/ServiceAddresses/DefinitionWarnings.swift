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

  package static func gather(for all: [ServiceAddressDefinition], from cluster: KeyValueClient)
    async throws -> [String]
  {
    guard !all.isEmpty else { return [] }
    let members = try await cluster.members().members
      .map { (id: $0.id, endpoints: [$0.peerAddress, $0.clientAddress]) }
    let list = try await freshHealth(of: all, in: cluster)
    let warnings = all.flatMap { definition in
      Self(definition).warnings(in: list, members: members)
        .map { all.count > 1 ? "\(definition.address): \($0)" : $0 }
    }
    guard list.nodes.isEmpty else { return warnings }
    return warnings + [
      "addresses.networks is not set on any node; set it with kvctl setup --networks"
    ]
  }

  private func warnings(in list: ServiceAddressList, members: [(id: NodeID, endpoints: [String])])
    -> [String]
  {
    let (address, named) = (definition.address, definition.nodes)
    let known = members.map(\.id)
    let nonMembers = named.filter { !known.contains($0) }.map {
      "node \($0.number) is not a member of the cluster, so it cannot hold the address; see "
        + "kvctl member ls"
    }
    guard !list.nodes.isEmpty else { return nonMembers }
    let eligible = list.nodes.filter { named.isEmpty || named.contains($0.id) }
    let problems = eligible.compactMap { node in
      node.health.first { $0.address == address && [.failing, .unable].contains($0.state) }
        .map { "node \(node.id.number): \($0.explanation)" }
    }
    let absent = named.filter { node in
      known.contains(node) && !list.nodes.contains { $0.id == node && $0.sinceLastReport != nil }
    }.map { "node \($0.number) is down, is a witness, or has no addresses.networks" }
    // Warn only for units: their takeover may wait forever, whereas a conflict probe ends soon.
    let waits = list.addresses
      .filter { $0.address == address && definition.unit != nil && !list.isServing($0) }
      .map { "for now, \(address) \(list.condition(of: $0).problem)" }
    let hosts = members.filter { eligible.map(\.id).contains($0.id) }.flatMap(\.endpoints)
    let unusable = unusableBackends(in: list, notNamedIn: problems)
    return nonMembers + problems + unusable + absent + waits + backends(onHostsOf: hosts)
  }

  /// Returns a warning for each unusable backend that `problems` does not mention. A node's health
  /// report names at most one balancer, and only one without any active backend.
  package func unusableBackends(in list: ServiceAddressList, notNamedIn problems: [String])
    -> [String]
  {
    let balancers = list.addresses.first { $0.address == definition.address }?.balancers ?? []
    return balancers.flatMap { balancer in
      balancer.backends.filter { backend in
        backend.weight > 0 && [.down, .noReturnPath].contains(backend.state)
          && !problems.contains { $0.contains(" \(backend.endpoint) ") }
      }.map { "\(balancer.listener): backend \($0.endpoint) is not active: \($0.remark)" }
    }
  }

  /// Warns of backends on hosts that may hold the address. The holder delivers their connections
  /// locally, so no other node can take those connections over.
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
  /// a missing check program, or that it does not forward, only after it has probed a new address
  /// for conflicts.
  private static func freshHealth(of all: [ServiceAddressDefinition], in cluster: KeyValueClient)
    async throws -> ServiceAddressList
  {
    let reportedLate = all.filter {
      ([$0.check ?? ""] + $0.extraChecks).contains { $0.hasPrefix("program:") }
        || !$0.balancers.isEmpty
    }
    var awaited = Set(reportedLate.map(\.address))
    let deadline = ContinuousClock.now + Limits.firstCheckWait
    var (hasWaited, isLastPoll) = (false, false)
    while true {
      try await Task.sleep(for: .milliseconds(400))
      let list = try await cluster.serviceAddresses()
      for health in list.nodes.flatMap(\.health)
      where [.healthy, .failing, .unable].contains(health.state) {
        awaited.remove(health.address)
      }
      // Nodes report a new address at different times, so poll once more after the first result.
      let isComplete = awaited.isEmpty && (isLastPoll || !hasWaited)
      if isComplete || list.nodes.isEmpty || ContinuousClock.now >= deadline { return list }
      (isLastPoll, hasWaited) = (awaited.isEmpty, true)
    }
  }
}
