internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes for etcd's JSON gateway, described in docs/guides/ETCD.md.
enum EtcdRoutes {
  /// The gateway authenticates the caller itself, and has its own limit on calls in flight.
  static let gateway = Route(
    .post, "/v3/{key}", "[etcd's JSON gateway](../guides/ETCD.md)", for: .anonymous
  ) { request, _ throws(ClientError) in
    .run { EtcdGatewayResponseForwarder(request, on: $0) }
  }

  static let all = [
    gateway,
    Route(
      .get, "/version", "the emulated etcd version", for: .anonymous,
      respond: describe(.version)),
    Route(
      .get, "/health", "etcd-compatible health check", [.exclude, .serializable],
      for: .anonymous, reporting: NodeHealth.self
    ) { _, server, completion in
      server.port.fetchHealth(completion)
    } render: { result, request, server, response throws(ClientError) in
      guard case .failure(let error) = result else {
        return try describe(.health)(request, server, &response)
      }
      response.head.status = 503
      response.json.beginObject()
      response.json.member("health", "false")
      response.json.member("reason", error.message)
      response.json.endObject()
    },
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
