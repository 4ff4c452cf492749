package import ClientProtocol
package import ClusterHealth
package import KeyValueClient
package import RaftTypes

/// Polls a cluster until it has fully recovered from a node's restart.
package struct MaintenanceReadiness {
  /// A node that has caught up reports on its addresses slightly later, so one poll is not enough.
  private static let requiredPasses = 3

  private let node: NodeID?
  private var commit = LogIndex.zero
  private var passes = 0

  /// - Parameter node: The node that has restarted, or nil to wait for all.
  package init(of node: NodeID? = nil) { self.node = node }

  package var isSettled: Bool { passes >= Self.requiredPasses }

  /// Returns the status, and what is still recovering.
  package mutating func poll(_ client: KeyValueClient) async throws(ClientError)
    -> (check: StopCheck, obstacle: String?)
  {
    let earlier = passes
    passes = 0
    let status = try await client.status()
    let check = StopCheck(status)
    var obstacle = check.pendingRecovery(of: node, through: commit)
    commit = status.nodes.map(\.commitIndex).max() ?? commit
    if obstacle == nil, status.level < .oldestLive {
      obstacle = "the cluster is at feature \(status.level), and needs kvctl cluster upgrade"
    }
    if obstacle == nil {
      obstacle = self.obstacle(in: try await client.serviceAddresses())
    }
    if obstacle == nil { passes = earlier + 1 }
    return (check, obstacle)
  }

  /// Describes a service address that is moving or has no health result yet, if any. A failing
  /// check does not count: with the `follow` policy, it is normal on a standby.
  private func obstacle(in list: ServiceAddressList) -> String? {
    for address in list.addresses where !address.isBeingRemoved {
      guard !address.isMoving else { return "\(address.address) is moving" }
      for host in list.hosts(of: address) where host.id == node ?? host.id {
        let state = host.health.first { $0.address == address.address }?.state ?? .unknown
        guard state == .unknown, !host.isDrained else { continue }
        return "the health of \(address.address) on node \(host.id.number) is unknown"
      }
    }
    return nil
  }
}

extension ServiceAddressList {
  /// The nodes that may hold the address, including those that are down.
  func hosts(of address: Address) -> [Node] {
    nodes.filter { address.nodes.isEmpty || address.nodes.contains($0.id) }
  }
}
