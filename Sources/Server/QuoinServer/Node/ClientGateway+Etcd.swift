package import BinaryCodec
internal import ClientProtocol
package import ClientServices
import EtcdAPI
import Glibc
package import HTTPAPI
import KeyValueStore
import NIOCore
import NodeRuntime
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

extension ClientGateway: EtcdPort {
  var cluster: ClusterID? { replica?.replica.state.settings.cluster }

  var oldestRevision: Revision { replica?.replica.state.store.oldestRevision ?? Revision(1) }

  var leader: NodeID? { port.leader }

  var ownStatus: NodeStatus { condition.status }

  var isEncrypted: Bool { security?.isForAllClients ?? false }

  var view: ProtectedView { ProtectedView(replica?.view ?? Store().view()) }

  var memory: (used: UInt64, limit: UInt64) { (Memory.used ?? 0, memoryLimit) }

  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void
  ) {
    guard let loop = replica?.eventLoop else { return }
    // Emptied on the loop: what the closure holds must not be released on the worker.
    let waiting = NIOLoopBoundBox<((Value) -> Void)?>(completion, eventLoop: loop)
    scans?.run {
      let value = work()
      loop.execute { waiting.value.take()?(value) }
    }
  }

  func snapshot(of view: StoreView) -> (any SnapshotContent)? {
    guard let (descriptor, _) = replica?.replica.backup,
      descriptor.position.index == view.appliedIndex
    else { return nil }
    return StreamedSnapshot(descriptor, view)
  }

  func didSendSnapshot() { backupTime = time(nil) }
}

private struct StreamedSnapshot: SnapshotContent {
  let estimatedSize: Int
  private var framer: SnapshotFramer
  private let view: StoreView
  /// Made by the first `next`, because it begins by encoding all tables.
  private var encoder: SnapshotEncoder?
  private var hasEnded = false

  init(_ descriptor: SnapshotDescriptor, _ view: StoreView) {
    estimatedSize = view.statistics.keyValueBytes + view.statistics.historyBytes
    framer = SnapshotFramer(descriptor)
    self.view = view
  }

  mutating func next() -> [UInt8]? {
    guard encoder != nil else {
      encoder = SnapshotEncoder(view)
      return framer.header
    }
    if let raw = encoder?.next() { return framer.chunk(raw[...]) }
    defer { hasEnded = true }
    return hasEnded ? nil : framer.ending
  }
}

extension EtcdServer: DocumentAPI {
  package func answer(
    _ place: String, _ body: Bytes, _ credential: Credential?
  ) -> (any DocumentSource)? {
    begin(place, body, credential).map { EtcdDocuments($0) }
  }

  package func describe(_ subject: DocumentSubject) -> (status: Int, document: Bytes) {
    switch subject {
    case .version: (200, version)
    case .health: health(withLeader: true)
    case .nodeHealth: health(withLeader: false)
    }
  }
}

/// Between etcd's API and the server that passes its documents on.
private final class EtcdDocuments: DocumentSource {
  private let call: DocumentCall

  init(_ call: DocumentCall) { self.call = call }

  var goesOn: Bool { call.goesOn }

  func next(_ take: @escaping (DocumentPiece) -> Void) {
    call.next { piece in
      switch piece {
      case .whole(let status, let bytes): take(.whole(status: status, bytes))
      case .line(let bytes): take(.line(bytes))
      case .end(let bytes): take(.end(bytes))
      }
    }
  }

  func stop() { call.stop() }
}
