internal import ClientProtocol
internal import ClientServices

/// etcd's API as JSON. docs/guides/ETCD.md says what it has.
enum EtcdRoutes {
  static let all = [
    Route(.post, "/v3/{key}", "[etcd's JSON gateway](../guides/ETCD.md)", for: .anonymous) {
      request, _ throws(ClientError) in
      // It finds out by itself who asks, and refuses in etcd's words.
      return .run { DocumentAnswer(request, on: $0) }
    },
    Route(
      .get, "/version", "the emulated etcd version", for: .anonymous,
      answers: describe(.version)),
    Route(
      .get, "/health", "etcd-compatible health check", [.exclude, .serializable],
      for: .anonymous, answers: describe(.health)),
  ]

  private static func describe(_ subject: DocumentSubject) -> Route.Answerer {
    { request, server, response throws(ClientError) in
      guard let documents = server.documents else { throw .noSuchRoute(nil) }
      let isOwn = request.parameters[.serializable]?.elementsEqual("true".utf8) ?? false
      let (status, document) = documents.describe(isOwn ? .nodeHealth : subject)
      response.head.status = status
      response.body(document, .json)
    }
  }
}
