package import ClientProtocol
internal import JSONText
package import NIOCore
package import RaftTypes

// These calls are node-local: configure the client with only the endpoint of the target node.
extension KeyValueClient {
  /// Returns the recovery epochs, other than its own, that the node has detected. A recovery epoch
  /// is the cluster's generation after a disaster recovery.
  package func epochReport() async throws(ClientError) -> RecoveryEpochReport {
    try await read(HTTPRequest(.get, "/v1/cluster/epochs"), JSONReplyParser.epochReport).0
  }

  /// Makes the node permanently ignore the given recovery epoch (a generation of the cluster after
  /// a disaster recovery). Idempotent.
  package func dismiss(_ epoch: ClusterID) async throws(ClientError) {
    let request = HTTPRequest(post: "/v1/cluster/epochs/dismiss") { json in
      json.member("epoch", epoch.epoch)
      json.member("epoch_id", epoch.epochID)
    }
    try await send(request)
  }

  /// Returns the ID of the cluster at the first endpoint, or nil if it cannot be determined. Makes
  /// one attempt, and sends no password or token.
  package func identifyCluster() -> EventLoopFuture<ClusterID?> {
    requestClusterID().recover { _ in nil }
  }

  /// Like `identifyCluster`, but fails with an `HTTPTransportError` if there is no reply.
  package func requestClusterID() -> EventLoopFuture<ClusterID?> {
    let timeout = TimeAmount(configuration.deadline)
    return Connection.open(
      configuration.endpoints[0], on: group, timeout: timeout, encryption: encryption
    ).flatMap { connection in
      connection.send(HTTPRequest(.get, "/v1/cluster/id"), timeout: timeout)
        .always { _ in connection.close() }
    }.map { (reply: HTTPReply) -> ClusterID? in
      reply.status == 200 ? try? JSONReplyParser.document(reply.body, JSONReplyParser.cluster) : nil
    }
  }
}
