internal import ClientProtocol
internal import ClientServices

/// Routes for etcd's JSON gateway, described in docs/guides/ETCD.md.
enum EtcdRoutes {
  static let all = [
    Route(.post, "/v3/{key}", "[etcd's JSON gateway](../guides/ETCD.md)", for: .anonymous) {
      request, _ throws(ClientError) in
      // The gateway authenticates the caller itself, and reports errors in etcd's format.
      return .run { EtcdGatewayResponseForwarder(request, on: $0) }
    },
    Route(
      .get, "/version", "the emulated etcd version", for: .anonymous,
      respond: describe(.version)),
    Route(
      .get, "/health", "etcd-compatible health check", [.exclude, .serializable],
      for: .anonymous, respond: describe(.health)),
  ]

  private static func describe(_ endpoint: EtcdInfoEndpoint) -> Route.LocalHandler {
    { request, server, response throws(ClientError) in
      guard let gateway = server.etcdGateway else { throw .noSuchRoute(nil) }
      let isLocal = request.parameters[.serializable]?.elementsEqual("true".utf8) ?? false
      let (status, document) = gateway.describe(isLocal ? .nodeHealth : endpoint)
      response.head.status = status
      response.body(document, .json)
    }
  }
}
