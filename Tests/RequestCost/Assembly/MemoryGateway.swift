import ClientProtocol
import HTTPAPI
import RaftTypes
import Replica

/// What the HTTP API shows of a `MemoryNode`.
final class MemoryGateway: RequestPort {
  let port: ReplicaPort
  weak var node: MemoryNode?

  init(_ id: NodeID) { port = ReplicaPort(node: id) }

  var stamp: ReplyStamp { port.stamp }

  var condition: NodeCondition {
    guard let replica = node?.replica else {
      preconditionFailure("MemoryGateway: asked before the node was built")
    }
    return NodeCondition(
      isAlive: true, disk: replica.state.settings.incarnation,
      cluster: replica.state.settings.cluster,
      status: replica.ownStatus, leader: replica.leaderHint, checks: [])
  }

  // Nobody asks for these here.
  func read(_ wish: SnapshotWish, for taker: any SnapshotTaker) { taker.take(nil) }
  func writeMetrics(to page: inout MetricsPage) {}
}
