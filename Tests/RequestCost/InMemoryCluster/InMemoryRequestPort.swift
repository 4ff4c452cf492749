import ClientProtocol
import ClientServices
import EtcdAPI
import HTTPAPI
import KeyValueStore
import RaftTypes
import Replica

/// Connects both APIs to an `InMemoryNode`.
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

  var cluster: ClusterID? { node?.cluster }

  func fetchHealth(_ completion: @escaping (Result<NodeHealth, ClientError>) -> Void) {
    completion(.success(condition))
  }
}

/// The measured calls need only the header and the leader.
extension InMemoryRequestPort: EtcdNodeDelegate {
  var leader: NodeID? { port.leader }

  func fetchSummary(_ completion: @escaping Completion<EtcdNodeSummary>) { unexpected() }
  func fetchStatus(_ completion: @escaping Completion<EtcdNodeStatus>) { unexpected() }
  func fetchView(_ completion: @escaping Completion<AccessControlledView>) { unexpected() }
  func fetchSnapshot(_ completion: @escaping Completion<EtcdSnapshot?>) { unexpected() }
  func didSendSnapshot() { unexpected() }

  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void
  ) {
    completion(work())
  }

  private func unexpected(_ function: String = #function) {
    preconditionFailure("InMemoryRequestPort: \(function) is not part of the workload")
  }
}
