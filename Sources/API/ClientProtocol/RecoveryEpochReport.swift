package import RaftTypes

/// Lists the recovery epochs that a node has detected besides its own. A recovery epoch is a
/// generation of the cluster; each disaster recovery starts a new one.
package struct RecoveryEpochReport: Hashable, Sendable {
  /// How the node reacts to having detected another recovery epoch. The raw value is the name used
  /// in JSON.
  package enum RecoveryEpochReaction: String, Hashable, Sendable {
    /// The detected recovery epoch (a cluster generation created by disaster recovery) replaces the
    /// one that the node belongs to, so the node rejects writes.
    case superseding
    /// The node raises an alert about the detected recovery epoch, but keeps serving requests.
    case seen
    case dismissed
  }

  package let cluster: ClusterID
  package let node: NodeID
  /// The client address of each member, so that a tool can reach them all without a leader.
  package let members: [MemberAddress]
  package let epochs: [DetectedRecoveryEpoch]

  /// A member's ID and its client API endpoint (`host:port`).
  package struct MemberAddress: Hashable, Sendable {
    package let id: NodeID
    package let client: String

    package init(id: NodeID, client: String) { (self.id, self.client) = (id, client) }
  }

  /// Describes a recovery epoch (a generation of the cluster, as created by disaster recovery) that
  /// the reporting node has detected but does not belong to.
  package struct DetectedRecoveryEpoch: Hashable, Sendable {
    package let cluster: ClusterID
    package let state: RecoveryEpochReaction

    package init(_ cluster: ClusterID, _ state: RecoveryEpochReaction) {
      (self.cluster, self.state) = (cluster, state)
    }
  }

  package init(
    cluster: ClusterID, node: NodeID, members: [MemberAddress], epochs: [DetectedRecoveryEpoch]
  ) {
    (self.cluster, self.node, self.members, self.epochs) = (cluster, node, members, epochs)
  }
}

extension ClusterID {
  /// The `kvctl` command line with which an operator makes the nodes ignore this recovery epoch.
  package var dismissCommand: String { "kvctl recover dismiss \(epoch) --id \(epochID)" }

  /// Returns this cluster's ID for the given recovery epoch, or nil if `epoch` or `id` is too large
  /// to encode.
  package func recovery(epoch: UInt64, id: UInt64) -> ClusterID? {
    let other = ClusterID(number, epoch: epoch).with(epochID: id)
    return other.epoch == epoch && other.epochID == id ? other : nil
  }
}

extension ClientError {
  /// Returns the error that a node sends after a disaster recovery has replaced its cluster with a
  /// newer generation (recovery epoch).
  ///
  /// The error is retryable, because another of the client's endpoints may belong to the newer
  /// generation.
  package static func superseded(_ node: NodeID, warning: String) -> ClientError {
    ClientError(
      .stopping, "node \(node.number) \(warning)", outcome: .notApplied, retryable: true,
      cause: .superseded)
  }

  /// Whether the error means that a disaster recovery has replaced the node's cluster with a newer
  /// generation. Unlike an outage, this needs operator action.
  package var isSuperseded: Bool { cause == .superseded }
}
