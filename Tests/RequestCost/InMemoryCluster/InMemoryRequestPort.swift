import ClientProtocol
import HTTPAPI
import RaftTypes
import Replica

/// Connects the HTTP API to an `InMemoryNode`.
final class InMemoryRequestPort: HTTPNodeDelegate {
  let port: ReplicaPort
  weak var node: InMemoryNode?

  init(_ id: NodeID) { port = ReplicaPort(node: id) }

  var header: ReplyHeader { port.header }

  var condition: NodeHealth {
    guard let replica = node?.replica else {
      preconditionFailure("InMemoryRequestPort: asked before the node was built")
    }
    return NodeHealth(
      isAlive: true, disk: replica.state.settings.incarnation,
      cluster: replica.state.settings.cluster,
      status: replica.ownStatus, leader: replica.leaderHint, checks: [])
  }

  var cluster: ClusterID? { condition.cluster }

  func fetchHealth(_ completion: @escaping (Result<NodeHealth, ClientError>) -> Void) {
    completion(.success(condition))
  }
}
