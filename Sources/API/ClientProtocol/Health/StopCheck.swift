package import RaftTypes

/// Decides whether a node may stop now without an outage.
package struct StopCheck: Sendable {
  private let status: ClusterStatus
  private let assessment: ClusterAssessment

  package init(_ status: ClusterStatus) {
    self.status = status
    assessment = ClusterAssessment(status)
  }

  /// What stopping `node` would cost, or nil if nothing.
  package func obstacle(toStopping node: NodeStatus) -> String? {
    guard assessment.quorum.isLed else { return leadershipObstacle }
    if costsQuorum(node) {
      let effect = status.canLose > 0 ? "may accept no writes" : "has no quorum"
      return "the cluster \(effect) without node \(node.id.number)"
    }
    if status.vip?.holder == node.id, node.has(.vipNoStandby) {
      return "no other node could hold the VIP"
    }
    let stranded = status.addresses?.first { $0.holder == node.id && !$0.hasStandby }
    return stranded.map { "no other node could take over \($0.name) at \($0.address)" }
  }

  /// Whether the others need this node to accept writes. It may only be lagging, which the status
  /// does not show, so every voter that can store entries counts.
  package func costsQuorum(_ node: NodeStatus) -> Bool {
    node.isVoter && node.canStore && assessment.toleratedFailures == 0
  }

  /// What is still recovering from the previous stop, or nil if nothing.
  /// - Parameter commit: An earlier commit index. Under load, no follower has applied the latest.
  package func pendingRecovery(through commit: LogIndex) -> String? {
    guard status.leader != nil else { return leadershipObstacle }
    for node in status.nodes where node.standing == .voter {
      guard node.reachable else { return "node \(node.id.number) is unreachable" }
      if let closed = node.condition(.clientsClosed) {
        return "node \(node.id.number) \(closed.message)"
      }
      guard node.appliedIndex >= commit else { return "node \(node.id.number) is catching up" }
    }
    return status.vip != nil && status.vip?.holder == nil ? "the VIP has no holder" : nil
  }

  /// A removed node sees no leader. If it has missed its removal, only a peer's rejection shows it.
  private var leadershipObstacle: String {
    let exclusion = assessment.problems.first { $0.code == .notMember || $0.code == .rejected }
    guard let exclusion, let node = exclusion.node else { return "the cluster has no leader" }
    return "node \(node.number) \(exclusion.message)"
  }
}
