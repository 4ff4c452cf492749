package import ClientProtocol
package import ClientServices
package import KeyValueStore
package import RaftTypes

/// The node operations that the etcd API needs in addition to `ClientRequestDispatcher`. All calls
/// and completions run on the server's event loop.
///
/// Each `fetch` method completes once, possibly before it returns, with state that was read after
/// the call and without contacting peers. It fails if the node does not respond in time.
package protocol EtcdNodeDelegate: AnyObject {
  /// The node's term, applied index and revision, at least as new as the last reply or fetch.
  var header: ReplyHeader { get }
  /// Nil if the node does not belong to a cluster.
  var cluster: ClusterID? { get }
  /// The current leader, or nil if unknown.
  var leader: NodeID? { get }

  func fetchSummary(_ completion: @escaping Completion<EtcdNodeSummary>)
  func fetchStatus(_ completion: @escaping Completion<EtcdNodeStatus>)
  /// While a view exists, writes copy the tree nodes that it shares and compacted history is not
  /// freed. Read it only in `completion` or in offloaded work.
  func fetchView(_ completion: @escaping Completion<AccessControlledView>)
  /// The result is nil if the node's state cannot be trusted.
  func fetchSnapshot(_ completion: @escaping Completion<EtcdSnapshot?>)
  /// Runs `work` on another thread, and then `completion` on the server's event loop.
  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void)
  /// Called after a complete snapshot has been sent to a client.
  func didSendSnapshot()
}

/// The part of a node's state that takes constant time to read.
package struct EtcdNodeSummary: Sendable {
  /// The oldest revision that can be read here.
  let oldestRevision: Revision
  /// Whether clients must use TLS.
  let isEncrypted: Bool

  package init(oldestRevision: Revision, isEncrypted: Bool) {
    self.oldestRevision = oldestRevision
    self.isEncrypted = isEncrypted
  }
}

/// A node's status, the bytes that count against `memory.limit`, and that limit.
package typealias EtcdNodeStatus = (status: NodeStatus, memory: (used: UInt64, limit: UInt64))

/// A snapshot file and the state that it holds, against which permissions are checked.
package typealias EtcdSnapshot = (content: any SnapshotByteSource, view: AccessControlledView)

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
  package static let requestRange = Limits.requestBytesRange
  package static let progressRange = Limits.progressIntervalRange

  /// The maximum size of a write request, in bytes.
  package var requestBytes = Limits.requestBytes
  /// The interval of progress notifications, in milliseconds.
  package var progress = Limits.progress

  package init() {}

  /// The maximum gRPC message size. As in etcd, about 512 KiB more than a request.
  var messageBytes: Int { requestBytes + Limits.messageBytes - Limits.requestBytes }
}
