internal import Determinism
package import RaftTypes

extension Handshake {
  /// Validates `hello` on the accepting node and returns the response.
  ///
  /// An unknown node or disk is rejected only if the local membership in `view` is at least as
  /// recent as the dialer's. Otherwise, a lagging member would reject a leader that it does not
  /// know yet, and could never catch up (§6). A node whose disk was replaced cannot have a newer
  /// membership until it is readmitted, so it is still rejected (pitfall 3).
  ///
  /// - Parameter connectedPeer: The peer currently connected at the dialer's configured address. If
  ///   the dialer is a different process with the same disk incarnation (the ID of its data
  ///   directory), one of the two runs on a copied disk, as on a cloned machine.
  package static func validate(
    _ hello: Hello, against view: ValidationContext, existing connectedPeer: Identity? = nil
  ) -> Response {
    let level = min(view.levels.upperBound, hello.levels.upperBound)
    guard view.levels.contains(level), hello.levels.contains(level) else {
      return .refused(.unknownLevel(view.levels))
    }
    if let rejection = clusterMismatch(hello.identity.cluster, view.identity.cluster) {
      return .refused(rejection)
    }
    guard hello.expects == view.identity.node else {
      return .refused(.wrongNode(view.identity.node))
    }
    guard hello.identity.node != view.identity.node else {
      return .refused(.duplicateNode(view.identity.node))
    }
    let trusted = view.members[hello.identity.node]
    let isAhead = hello.configuration > view.configuration
    guard trusted == hello.identity.incarnation || view.identity.cluster == nil || isAhead else {
      return .refused(
        trusted.map { .replacedDisk($0) } ?? .unknownMember(hello.identity.node))
    }
    if let connectedPeer, connectedPeer.isDuplicated(by: hello.identity) {
      return .refused(.duplicateNode(hello.identity.node))
    }
    return .welcome(level, view.identity)
  }

  /// Checks, on the dialing node, that the responder has the node ID `expected` and the disk
  /// incarnation (data directory ID) `trusted`. Returns nil on success.
  package static func validate(
    _ level: FeatureLevel, _ responder: Identity, expecting expected: NodeID,
    on trusted: DiskIncarnation,
    against view: ValidationContext
  ) -> Rejection? {
    guard view.levels.contains(level) else { return .unknownLevel(view.levels) }
    if let rejection = clusterMismatch(responder.cluster, view.identity.cluster) {
      return rejection
    }
    guard responder.node == expected else { return .wrongNode(responder.node) }
    return trusted == responder.incarnation ? nil : .replacedDisk(trusted)
  }

  // A node that has no cluster ID yet is compatible with any cluster.
  private static func clusterMismatch(_ theirs: ClusterID?, _ ours: ClusterID?) -> Rejection? {
    guard let theirs, let ours, theirs != ours else { return nil }
    return theirs.number == ours.number ? .otherEpoch(ours) : .otherCluster(ours)
  }
}

extension Handshake.Identity {
  /// Whether `other` is a different process with the same node ID and disk incarnation.
  package func isDuplicated(by other: Handshake.Identity) -> Bool {
    node == other.node && incarnation == other.incarnation && process != other.process
  }
}

extension Handshake.Rejection: CustomStringConvertible {
  /// The cause and the remedy, worded for the rejecting node's log. The rejection itself carries
  /// the rejecting node's cluster ID, but this log line is about the dialer.
  package func description(rejecting dialer: Handshake.Identity) -> String {
    guard let cluster = dialer.cluster else { return description }
    if case .otherCluster = self { return Self.otherCluster(cluster).description }
    if case .otherEpoch = self { return Self.otherEpoch(cluster).description }
    return description
  }

  /// The cause and the remedy, worded for the rejected node's log.
  package var description: String {
    switch self {
    case .otherCluster(let cluster):
      "it belongs to another cluster (\(cluster)): check the peer addresses"
    case .otherEpoch(let cluster):
      "it belongs to recovery epoch \(cluster.epoch) of this cluster (epoch ID "
        + "\(cluster.epochID)); rejoin each node of the abandoned recovery epoch with kvctl "
        + "setup --join TOKEN --reset"
    case .wrongNode(let node): "node \(node) listens at that address: check the peer addresses"
    case .duplicateNode(let node):
      "two processes use node ID \(node); stop the one on the copied disk or cloned machine, "
        + "and give it its own ID and an empty data directory"
    case .unknownLevel(let levels) where levels.upperBound < .oldestLive:
      "it runs a release before 0.4.0, which cannot connect to this one: put the old release "
        + "back, or stop all nodes and upgrade them together (docs/guides/UPGRADING.md)"
    case .unknownLevel(let levels):
      "one of the two nodes is too old for the other's feature \(levels.lowerBound): see "
        + "docs/guides/UPGRADING.md before you upgrade or restart another node"
    case .unknownMember(let node): "\(node) is not a member: it was removed or never added"
    case .replacedDisk(let disk):
      "the cluster expects disk ID \(disk) for this node ID; waiting for the leader to admit "
        + "the new disk"
    }
  }
}
