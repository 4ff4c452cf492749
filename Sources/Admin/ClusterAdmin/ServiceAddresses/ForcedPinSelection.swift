internal import AdminSupport
internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Selects the addresses of `kvctl address pin --all --force`.
package enum ForcedPinSelection {
  /// - Parameter client: connects only to the node that is to hold them.
  /// - Parameter skip: gets a line for each address that is left out.
  package static func addresses(
    by client: KeyValueClient, skip: (String) -> Void
  ) async throws -> [String] {
    let (own, status) = (try await client.node().id, try await client.status())
    if let leader = status.leader {
      throw CommandFailure(
        "the cluster has a quorum, led by node \(leader.number); pin or unpin without --force")
    }
    let known = try await client.localAddressesDocument().0.addresses.filter { !$0.isBeingRemoved }
    // A node that is cut off from this one may be part of a majority that serves the addresses.
    let ownAddress = status.nodes.first { $0.id == own }?.clientAddress
    let silent = status.nodes.filter { !$0.reachable && $0.clientAddress != ownAddress }
    let probes = silent.map { node in
      Task {
        guard let endpoint = Endpoint(node.clientAddress) else { return false }
        let client = Dialer().client(endpoint, within: Limits.nodeIdentifyTimeout)
        return await client.detectNode(at: endpoint) != nil
      }
    }
    var responding = status.nodes.filter(\.reachable)
    for (node, probe) in zip(silent, probes) where await probe.value { responding.append(node) }
    // With the policy follow, only the check says which host has the primary.
    let candidates = known.filter { $0.policy != .follow && !$0.isHeldWithoutQuorum }.map {
      ($0.address, $0.nodes)
    }
    let selected = try select(candidates, on: own, responding: responding)
    for address in known where !selected.contains(address.address) {
      skip(
        "skipping \(address.address): "
          + (address.policy == .follow
            ? "its policy is follow; pin it by name if this host has the primary"
            : address.isHeldWithoutQuorum
              ? "it is held without a quorum" : "node \(own.number) may not hold it"))
    }
    return selected
  }

  /// - Parameter known: each address with its eligible nodes, where none means all.
  static func select(
    _ known: [(address: String, nodes: [NodeID])], on own: NodeID, responding: [NodeStatus]
  ) throws(CommandFailure) -> [String] {
    func eligible(_ node: NodeStatus, in all: [(address: String, nodes: [NodeID])]) -> [String] {
      guard node.details?.servesNoAddresses != true, node.details?.isWitness != true else {
        return []
      }
      return all.filter { $0.nodes.isEmpty || $0.nodes.contains(node.id) }.map(\.address)
    }
    let selected = responding.first { $0.id == own }.map { eligible($0, in: known) } ?? []
    guard !selected.isEmpty else {
      throw CommandFailure(
        "node \(own.number) knows no service address that it may hold; see kvctl address ls")
    }
    for node in responding where node.id != own {
      guard let shared = eligible(node, in: known).first(where: selected.contains) else { continue }
      throw CommandFailure(
        "node \(node.id.number) responds at \(node.clientAddress), and may hold \(shared) too; "
          + "restore the quorum, or switch that host off. Nothing was pinned")
    }
    return selected
  }
}
