internal import ClientProtocol
internal import ClusterHealth
internal import KeyValueClient
internal import RaftTypes

/// Classifies the outages that restarting a node would cause: those that waiting can avoid block
/// the restart, and the others are warnings.
struct RestartVerdict: Equatable {
  /// Why the node should not restart now, or nil if it may.
  private(set) var obstacle: String?
  /// The outages that the restart would cause however long it waits.
  private(set) var warnings: [String] = []

  /// - Parameter commit: The commit index of an earlier status.
  init(for node: NodeStatus, _ check: StopCheck, _ list: ServiceAddressList, commit: LogIndex) {
    let voters = check.status.nodes.filter(\.isVoter)
    let others = voters.filter { $0.id != node.id }
    var obstacles: [String] = []
    for cost in check.costs(ofStopping: node) {
      let isAvoidable: Bool
      switch cost.subject {
      case .quorum:
        // Do not block a node that is out of memory: raising its memory limit needs a restart.
        isAvoidable = voters.count > 2 && !(node.has(.memoryFull) && check.status.canLose > 0)
      case .vip:
        isAvoidable = others.contains {
          $0.details?.isWitness != true && $0.details?.vipAddress != "none" && !$0.has(.diskFull)
        }
      case .address(let text):
        guard let address = list.addresses.first(where: { $0.address == text }),
          address.pin == nil, list.isServing(address)
        else { continue }
        // An address that follows its service has no standby until the service has failed over.
        isAvoidable =
          address.policy != .follow && list.hosts(of: address).contains { $0.id != node.id }
      }
      if isAvoidable { obstacles.append(cost.message) } else { warnings.append(cost.message) }
    }
    let lagging = others.filter { $0.canStore && $0.appliedIndex < commit }
    if let first = lagging.first, node.isVoter, node.canStore, voters.count > 2,
      lagging.count >= check.status.canLose
    {
      obstacles.append("node \(first.id.number) is catching up")
    }
    let moving = list.addresses.first { $0.isMoving && !$0.isBeingRemoved }
    obstacle = obstacles.first ?? moving.map { "\($0.address) is moving" }
  }
}
