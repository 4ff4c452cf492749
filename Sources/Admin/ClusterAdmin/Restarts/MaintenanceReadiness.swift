internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Determines whether the service addresses have settled after a node's restart.
package enum MaintenanceReadiness {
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
