package import ClientProtocol
internal import JSONText
package import NIOCore
package import RaftTypes

// These calls are node-local: configure the client with only the endpoint of the target node.
extension KeyValueClient {
  /// The other recovery epochs that the node knows.
  package func epochReport() async throws(ClientError) -> EpochReport {
    try await read(HTTPRequest(.get, "/v1/cluster/epochs"), ReplyReader.epochReport).0
  }

  /// Dismisses a recovery epoch on the node, permanently. May be repeated.
  package func dismiss(_ epoch: ClusterID) async throws(ClientError) {
    let request = HTTPRequest(post: "/v1/cluster/epochs/dismiss") { json in
      json.member("epoch", epoch.epoch)
      json.member("epoch_id", epoch.epochID)
    }
    try await send(request)
  }

  /// The cluster that responds at the first endpoint; nil if that is unknown. It makes one attempt,
  /// and sends no password or token.
  package func identifyCluster() -> EventLoopFuture<ClusterID?> {
    let timeout = TimeAmount(configuration.deadline)
    return Connection.open(
      configuration.endpoints[0], on: group, timeout: timeout, encryption: encryption
    ).flatMap { connection in
      connection.send(HTTPRequest(.get, "/v1/cluster/id"), timeout: timeout).flatMap { reply in
        guard reply.status != 200 else { return connection.eventLoop.makeSucceededFuture(reply) }
        // Released versions lack that route. This one is open to root's certificate.
        return connection.send(HTTPRequest(.get, "/v1/status"), timeout: timeout)
      }.always { _ in connection.close() }
    }.map { (reply: HTTPReply) -> ClusterID? in
      reply.status == 200 ? try? ReplyReader.document(reply.body, ReplyReader.cluster) : nil
    }.recover { _ in nil }
  }
}
