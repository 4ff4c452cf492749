package import BinaryCodec
internal import ClientProtocol
package import ClientServices
import EtcdAPI
package import HTTPAPI
import KeyValueStore
import NodeRuntime
import RaftCore
import RaftTypes
import Replica

extension ClientGateway: EtcdPort {
  var cluster: ClusterID? { replica?.replica.state.settings.cluster }

  var oldestRevision: Revision { replica?.replica.state.store.oldestRevision ?? Revision(1) }

  var leader: NodeID? { port.leader }

  var ownStatus: NodeStatus { condition.status }

  var isEncrypted: Bool { security?.isForAllClients ?? false }

  var keyHash: UInt64 { replica?.replica.state.store.keyHash ?? 0 }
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
