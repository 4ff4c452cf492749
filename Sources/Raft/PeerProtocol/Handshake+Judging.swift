internal import Determinism
package import RaftTypes

extension Handshake {
  /// The acceptor's answer to `hello`.
  ///
  /// A node that `view` does not know, or knows on another disk, is refused only when `view` is at
  /// least as new as the dialer's own membership: a member that lags must still let in a leader it
  /// has not heard of, or it never catches up (§6: servers take requests from servers outside their
  /// configuration). A replaced disk that nobody has taken in knows no newer membership, and it is
  /// not the voter that promised (pitfall 3).
  ///
  /// - Parameter namesake: who answers at the dialer's address in the membership, while this node
  ///   is connected to it. Another process on the same disk runs on a copy: a cloned machine, say.
  package static func judge(
    _ hello: Hello, against view: LocalView, beside namesake: Identity? = nil
  ) -> Answer {
    let level = min(view.levels.upperBound, hello.levels.upperBound)
    guard view.levels.contains(level), hello.levels.contains(level) else {
      return .refused(.unknownLevel(view.levels))
    }
    if let refusal = difference(hello.identity.cluster, view.identity.cluster) {
      return .refused(refusal)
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
    if let namesake, namesake.isCopied(by: hello.identity) {
      return .refused(.duplicateNode(hello.identity.node))
    }
    return .welcome(level, view.identity)
  }

  /// Whether the dialer, who meant `expected` on the disk `trusted`, may go on with whoever
  /// welcomed it; nil when it may.
  package static func judge(
    _ level: Level, _ answerer: Identity, expecting expected: NodeID, on trusted: DiskIncarnation,
    against view: LocalView
  ) -> Refusal? {
    guard view.levels.contains(level) else { return .unknownLevel(view.levels) }
    if let refusal = difference(answerer.cluster, view.identity.cluster) { return refusal }
    guard answerer.node == expected else { return .wrongNode(answerer.node) }
    return trusted == answerer.incarnation ? nil : .replacedDisk(trusted)
  }

  // An end without a cluster fits every cluster.
  private static func difference(_ theirs: ClusterID?, _ ours: ClusterID?) -> Refusal? {
    guard let theirs, let ours, theirs != ours else { return nil }
    return theirs.number == ours.number ? .otherEpoch(ours) : .otherCluster(ours)
  }
}

extension Handshake.Identity {
  /// Whether `other` is another process that says it runs on the same disk.
  package func isCopied(by other: Handshake.Identity) -> Bool {
    node == other.node && incarnation == other.incarnation && process != other.process
  }
}

extension Handshake.Refusal: CustomStringConvertible {
  /// What is wrong and what to do about it, from the view of the refused end.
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
    case .unknownLevel(let levels):
      "the cluster is at feature \(levels.lowerBound), which one of the two binaries "
        + "does not support: upgrade the older node"
    case .unknownMember(let node): "\(node) is not a member: it was removed or never added"
    case .replacedDisk(let disk):
      "the cluster expects disk ID \(disk) for this node ID; waiting for the leader to admit "
        + "the new disk"
    }
  }
}
