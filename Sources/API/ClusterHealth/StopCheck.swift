package import ClientProtocol
package import RaftTypes

/// Decides whether a node may stop now without an outage.
package struct StopCheck: Sendable {
  package struct Cost: Equatable, Sendable {
    package enum Subject: Equatable, Sendable { case quorum, vip, address(String) }

    package let subject: Subject
    package let message: String
  }

  package let status: ClusterStatus
  package let assessment: ClusterAssessment

  package init(_ status: ClusterStatus) {
    self.status = status
    assessment = ClusterAssessment(status)
  }

  /// What stopping `node` would cost, or nil if nothing.
  package func obstacle(toStopping node: NodeStatus) -> String? {
    assessment.quorum.hasLeaderAndQuorum
      ? costs(ofStopping: node).first?.message : leadershipObstacle
  }

  /// All that stopping `node` would cost in a cluster that has a leader, the quorum first.
  package func costs(ofStopping node: NodeStatus) -> [Cost] {
    var costs: [Cost] = []
    if costsQuorum(node) {
      let effect = status.canLose > 0 ? "may accept no writes" : "has no quorum"
      costs.append(
        Cost(subject: .quorum, message: "the cluster \(effect) without node \(node.id.number)"))
    }
    if status.vip?.holder == node.id, node.has(.vipNoStandby) {
      costs.append(Cost(subject: .vip, message: "no other node could hold the VIP"))
    }
    let stranded = (status.addresses ?? []).filter { $0.holder == node.id && !$0.hasStandby }
    return costs
      + stranded.map {
        Cost(
          subject: .address($0.address),
          message: "no other node could take over \($0.name) at \($0.address)")
      }
  }

  /// Whether stopping `node` could stop writes. Every voter that can store entries counts as
  /// needed, because the status does not show which ones are lagging.
  package func costsQuorum(_ node: NodeStatus) -> Bool {
    node.isVoter && node.canStore && assessment.toleratedFailures == 0
  }

  /// Why a rollout must wait that replaces the voters one at a time from the highest ID down, as a
  /// StatefulSet does. Nil if it would cost no quorum that exists now.
  package var rolloutObstacle: String? {
    let voters = status.nodes.filter(\.isVoter).sorted { $0.id < $1.id }
    // A member that is rejoining will be the third voter.
    guard status.nodes.count(where: { $0.memberStatus != .nonMember }) > 2,
      voters.count(where: \.reachable) > voters.count / 2
    else { return nil }
    guard assessment.quorum.hasLeaderAndQuorum else { return leadershipObstacle }
    guard assessment.toleratedFailures == 0 else { return nil }
    guard let first = voters.firstIndex(where: { !$0.canStore }) else {
      return "a member is catching up"
    }
    // The rollout begins with these, and waits for them.
    guard voters[first...].contains(where: \.canStore) else { return nil }
    return "node \(voters[first].id.number) at \(voters[first].clientAddress) is unavailable, so "
      + "the cluster has no quorum while another voter is replaced"
  }

  /// What is still recovering from the previous stop, or nil if nothing.
  /// - Parameters:
  ///   - only: The node that was stopped, or nil for every voter.
  ///   - commit: An earlier commit index. Under load, no follower has applied the latest.
  package func pendingRecovery(of only: NodeID? = nil, through commit: LogIndex) -> String? {
    guard status.leader != nil else { return leadershipObstacle }
    for node in status.nodes where only.map({ $0 == node.id }) ?? (node.memberStatus == .voter) {
      guard node.reachable else { return "node \(node.id.number) is unreachable" }
      if let closed = node.condition(.clientsClosed) {
        return "node \(node.id.number) \(closed.message)"
      }
      guard node.appliedIndex >= commit else { return "node \(node.id.number) is catching up" }
    }
    let isVIPDown = only == nil && status.vip != nil && status.vip?.holder == nil
    return isVIPDown ? "the VIP has no holder" : nil
  }

  /// Explains why the reporting node sees no leader. It may have been removed from the cluster: if
  /// it missed its own removal, only a peer's rejection shows that.
  package var leadershipObstacle: String {
    let exclusion = assessment.problems.first { $0.code == .notMember || $0.code == .rejected }
    guard let exclusion, let node = exclusion.node else { return "the cluster has no leader" }
    return "node \(node.number) \(exclusion.message)"
  }
}
