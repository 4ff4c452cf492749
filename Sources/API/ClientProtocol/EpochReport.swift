package import RaftTypes

/// The other recovery epochs of a cluster that one node has detected.
package struct EpochReport: Hashable, Sendable {
  /// The effect of another epoch on the node. The raw value is the name used in JSON.
  package enum State: String, Hashable, Sendable {
    /// The epoch supersedes the node's own, so the node rejects writes.
    case superseding
    /// The node alerts, and keeps serving.
    case seen
    case dismissed
  }

  package let cluster: ClusterID
  package let node: NodeID
  /// The client address of each member, so that a tool can reach them all without a leader.
  package let members: [MemberAddress]
  package let epochs: [Epoch]

  /// A member and its `host:port` for clients.
  package struct MemberAddress: Hashable, Sendable {
    package let id: NodeID
    package let client: String

    package init(id: NodeID, client: String) { (self.id, self.client) = (id, client) }
  }

  /// Another epoch of the node's cluster.
  package struct Epoch: Hashable, Sendable {
    package let cluster: ClusterID
    package let state: State

    package init(_ cluster: ClusterID, _ state: State) {
      (self.cluster, self.state) = (cluster, state)
    }
  }

  package init(cluster: ClusterID, node: NodeID, members: [MemberAddress], epochs: [Epoch]) {
    (self.cluster, self.node, self.members, self.epochs) = (cluster, node, members, epochs)
  }
}

extension ClusterID {
  /// The command that dismisses this epoch.
  package var dismissCommand: String { "kvctl recover dismiss \(epoch) --id \(epochID)" }

  /// Another recovery epoch of this cluster; nil if a number is out of range.
  package func recovery(epoch: UInt64, id: UInt64) -> ClusterID? {
    let other = ClusterID(number, epoch: epoch).with(epochID: id)
    return other.epoch == epoch && other.epochID == id ? other : nil
  }
}

extension NodeStatus {
  /// The prefix of the warning for a node that a later epoch has superseded.
  package static let supersededWarning = "is superseded by recovery"

  package var isSuperseded: Bool { remarks.contains { $0.hasPrefix(Self.supersededWarning) } }
}

extension ClientError {
  /// Retryable, because another of the client's endpoints may belong to the later epoch. The code
  /// is one that released nodes can decode in the response to a forwarded request.
  package static func superseded(_ node: NodeID, warning: String) -> ClientError {
    ClientError(
      .stopping, "node \(node.number) \(warning)", outcome: .notApplied, retryable: true,
      cause: .superseded)
  }

  /// Whether a later recovery epoch has superseded the node. Unlike an outage, this needs operator
  /// action.
  package var isSuperseded: Bool { cause == .superseded }
}
