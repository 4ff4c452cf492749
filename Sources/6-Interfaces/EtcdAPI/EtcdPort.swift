package import ClientProtocol
package import RaftTypes

/// What etcd's API needs from the node beside `Services`.
package protocol EtcdPort: AnyObject {
  /// See `CallPort`.
  var stamp: ReplyStamp { get }
  /// Nil: the node belongs to none.
  var cluster: ClusterID? { get }
  /// The oldest revision that can be read here.
  var oldestRevision: Revision { get }
  /// The node as it knows itself, without asking others.
  var ownStatus: NodeStatus { get }
  /// Nil while none is known.
  var leader: NodeID? { get }
  /// Whether clients are served over TLS alone.
  var isEncrypted: Bool { get }
  /// Equal on all nodes that have the same versions of the same keys.
  var keyHash: UInt64 { get }
}
