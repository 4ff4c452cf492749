package import ClientProtocol
package import KeyValueStore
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
  /// The node's state, at least as new as its last response.
  var view: ProtectedView { get }
  /// The bytes that count against `memory.limit`, and that limit.
  var memory: (used: UInt64, limit: UInt64) { get }

  /// Runs `work` on another thread, and then `completion` where the server runs.
  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void)
  /// A view that has just been opened, as a snapshot file; nil if the state cannot be trusted.
  func snapshot(of view: StoreView) -> (any SnapshotContent)?
  /// A client has been sent a whole snapshot.
  func didSendSnapshot()
}

/// The bytes of a snapshot file, made as they are read.
package protocol SnapshotContent: Sendable {
  /// The length before compression.
  var estimatedSize: Int { get }
  /// The next bytes; nil at the end. It takes a millisecond, so call it on another thread.
  mutating func next() -> [UInt8]?
}

/// What an operator can configure.
package struct EtcdSettings: Sendable {
  /// A request must fit into a log entry, together with the values that `ignore_value` keeps.
  package static let requestRange = Limits.configuredRequestBytes
  package static let progressRange = Limits.configuredProgress

  /// The longest write, in bytes.
  package var requestBytes = Limits.requestBytes
  /// The interval of progress notifications, in milliseconds.
  package var progress = Limits.progress

  package init() {}

  /// The longest gRPC message: as in etcd, some 512 KiB more than a request.
  var messageBytes: Int { requestBytes + Limits.messageBytes - Limits.requestBytes }
}
