package import BinaryCodec
package import ClientConnections
internal import ClientProtocol
package import ClientServices
import EtcdAPI
package import HTTPAPI
import KeyValueStore
import NodeRuntime
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

extension ClientAPIBackend {
  var summary: EtcdNodeSummary {
    EtcdNodeSummary(
      oldestRevision: replica?.replica.state.store.reportedOldestRevision ?? Revision(1),
      isEncrypted: security?.requiresClientTLS ?? false)
  }

  var view: AccessControlledView { AccessControlledView(replica?.view ?? Store().view()) }

  var snapshot: EtcdSnapshot? {
    guard let (descriptor, view) = replica?.replica.backup else { return nil }
    return (StreamedSnapshot(descriptor, view), AccessControlledView(view))
  }
}

private struct StreamedSnapshot: SnapshotByteSource {
  let estimatedSize: Int
  private var framer: SnapshotFramer
  private let view: StoreView
  /// Created lazily by the first call to `next()`, because initializing the encoder encodes all
  /// tables, which is expensive.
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
    return hasEnded ? nil : framer.footer
  }
}

extension EtcdServer: EtcdJSONGateway {
  package func respond(
    _ path: String, _ body: Bytes, _ credential: Credential?, from client: ConnectedClient
  ) -> (any EtcdGatewayResponseSource)? {
    startGatewayCall(path, body, credential, from: client).map { EtcdJSONResponseSource($0) }
  }

  package func describe(_ subject: EtcdInfoEndpoint) -> (status: Int, document: Bytes) {
    switch subject {
    case .version: (200, version)
    case .health: health(withLeader: true)
    case .nodeHealth: health(withLeader: false)
    case .denial(let error, let hasCredential): denial(error, hasCredential: hasCredential)
    }
  }
}

/// Supplies the HTTP server with the response to a request made through the etcd-compatible JSON
/// gateway.
private final class EtcdJSONResponseSource: EtcdGatewayResponseSource {
  private let call: JSONGatewayCall

  init(_ call: JSONGatewayCall) { self.call = call }

  var isStreaming: Bool { call.isStreaming }
  var wasInterrupted: Bool { call.wasInterrupted }

  func interrupt() { call.interrupt() }

  func next(_ completion: @escaping (EtcdGatewayResponseChunk) -> Void) {
    call.next { chunk in
      switch chunk {
      case .complete(let status, let bytes): completion(.complete(status: status, bytes))
      case .line(let bytes): completion(.line(bytes))
      case .end(let bytes): completion(.end(bytes))
      }
    }
  }

  func stop() { call.stop() }
}
