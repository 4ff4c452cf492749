package import ClientProtocol
package import KeyValueStore
package import RaftTypes

/// The node operations that the etcd API needs in addition to `ClientRequestDispatcher`.
package protocol EtcdNodeDelegate: AnyObject {
  /// The node's latest term, applied index and revision.
  var header: ReplyHeader { get }
  /// Nil if the node does not belong to a cluster.
  var cluster: ClusterID? { get }
  /// The oldest revision that can be read here.
  var oldestRevision: Revision { get }
  /// The node's local status, obtained without contacting peers.
  var ownStatus: NodeStatus { get }
  /// The current leader, or nil if unknown.
  var leader: NodeID? { get }
  var holdsVirtualAddress: Bool { get }
  /// Whether clients must use TLS.
  var isEncrypted: Bool { get }
  /// A permission-checked view of the store, at least as recent as any response that this node has
  /// sent.
  var view: AccessControlledView { get }
  /// The bytes that count against `memory.limit`, and that limit.
  var memory: (used: UInt64, limit: UInt64) { get }

  /// Runs `work` on another thread, and then `completion` on the server's event loop.
  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void)
  /// Serializes a freshly opened view as a snapshot file. Returns nil if the state cannot be
  /// trusted.
  func snapshot(of view: StoreView) -> (any SnapshotByteSource)?
  /// Called after a complete snapshot has been sent to a client.
  func didSendSnapshot()
}

/// The contents of a snapshot file, generated incrementally as they are read.
package protocol SnapshotByteSource: Sendable {
  /// The length before compression.
  var estimatedSize: Int { get }
  /// Returns the next chunk of the snapshot, or nil at the end. Each call takes about a
  /// millisecond, so run it off the event loop.
  mutating func next() -> [UInt8]?
}

/// The operator-configurable settings of the etcd API.
package struct EtcdSettings: Sendable {
  /// The allowed values of `requestBytes`. The upper bound ensures that a request fits into one log
  /// entry, together with any existing values preserved by etcd's `ignore_value` option.
  package static let requestRange = Limits.configuredRequestBytes
  package static let progressRange = Limits.configuredProgress

  /// The maximum size of a write request, in bytes.
  package var requestBytes = Limits.requestBytes
  /// The interval of progress notifications, in milliseconds.
  package var progress = Limits.progress

  package init() {}

  /// The maximum gRPC message size. As in etcd, about 512 KiB more than a request.
  var messageBytes: Int { requestBytes + Limits.messageBytes - Limits.requestBytes }
}
