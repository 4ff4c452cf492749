package import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Determines whether the cluster has recovered from one node's restart, so that the next may stop.
package enum MaintenanceReadiness {
  /// - Parameter commit: an earlier commit index. Under load, no follower has applied the latest.
  /// - Returns: what to wait for, or nil.
  package static func obstacle(in status: ClusterStatus, commit: LogIndex) -> String? {
    guard status.leader != nil else { return exclusion(in: status) ?? "the cluster has no leader" }
    for node in status.nodes where node.standing == .voter {
      guard node.reachable else { return "node \(node.id.number) is unreachable" }
      guard node.appliedIndex >= commit else { return "node \(node.id.number) is catching up" }
    }
    return status.vip != nil && status.vip?.holder == nil ? "the VIP has no holder" : nil
  }

  /// A removed node sees no leader. If it has missed its removal, only a peer's rejection shows it.
  private static func exclusion(in status: ClusterStatus) -> String? {
    for node in status.nodes {
      if node.standing == .stranger {
        return "node \(node.id.number) is not a member (it was removed, or has not been added)"
      }
      if let warning = node.remarks.first(where: { $0.hasPrefix(NodeStatus.rejectedWarning) }) {
        return "node \(node.id.number) \(warning)"
      }
    }
    return nil
  }

  /// A failing check is a result, and with the `follow` policy the normal one for a standby.
  package static func obstacle(in list: ServiceAddressList) -> String? {
    for address in list.addresses where !address.isBeingRemoved {
      guard !address.isMoving else { return "\(address.address) is moving" }
      for node in list.nodes where address.nodes.isEmpty || address.nodes.contains(node.id) {
        let state = node.health.first { $0.address == address.address }?.state ?? .unknown
        guard state == .unknown, !node.isDrained else { continue }
        return "the health of \(address.address) on node \(node.id.number) is unknown"
      }
    }
    return nil
  }
}
