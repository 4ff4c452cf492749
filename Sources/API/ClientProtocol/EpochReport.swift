package import RaftTypes

/// The other recovery epochs of a cluster that one node has detected.
package struct EpochReport: Hashable, Sendable {
  /// How the node reacts to having detected another recovery epoch. The raw value is the name used
  /// in JSON.
  package enum DetectedEpochState: String, Hashable, Sendable {
    /// The detected recovery epoch supersedes the node's own, so the node rejects writes.
    case superseding
    /// The node raises an alert about the detected recovery epoch, but keeps serving requests.
    case seen
    case dismissed
  }

  package let cluster: ClusterID
  package let node: NodeID
  /// The client address of each member, so that a tool can reach them all without a leader.
  package let members: [MemberAddress]
  package let epochs: [DetectedEpoch]

  /// A member's ID and its client API endpoint (`host:port`).
  package struct MemberAddress: Hashable, Sendable {
    package let id: NodeID
    package let client: String

    package init(id: NodeID, client: String) { (self.id, self.client) = (id, client) }
  }

  /// A recovery epoch of the same cluster that differs from the reporting node's own.
  package struct DetectedEpoch: Hashable, Sendable {
    package let cluster: ClusterID
    package let state: DetectedEpochState

    package init(_ cluster: ClusterID, _ state: DetectedEpochState) {
      (self.cluster, self.state) = (cluster, state)
    }
  }

  package init(cluster: ClusterID, node: NodeID, members: [MemberAddress], epochs: [DetectedEpoch])
  {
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

extension NodeStatus {
  /// The start of the status warning for a node that a later recovery epoch has superseded.
  package static let supersededWarning = "is superseded by recovery"

  package var isSuperseded: Bool { remarks.contains { $0.hasPrefix(Self.supersededWarning) } }
}

extension ClientError {
  /// Returns the error sent by a node that a later recovery epoch has superseded.
  ///
  /// The error is retryable, because another of the client's endpoints may belong to the later
  /// epoch. It reuses the code `stopping`, so that older nodes can decode it in the reply to a
  /// forwarded request.
  package static func superseded(_ node: NodeID, warning: String) -> ClientError {
    ClientError(
      .stopping, "node \(node.number) \(warning)", outcome: .notApplied, retryable: true,
      cause: .superseded)
  }

  /// Whether a later recovery epoch has superseded the node. Unlike an outage, this needs operator
  /// action.
  package var isSuperseded: Bool { cause == .superseded }
}
