internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// The answer to a machine that joins with a token: files are read for it, elsewhere than on the
/// event loop.
final class JoinAnswer: AnswerSource {
  private let secret: String
  private let request: Request
  private let server: HTTPServer
  private var connection: (any PieceTaker)?

  let endsWithInput = false

  init(_ secret: String, for request: Request, on server: HTTPServer) {
    self.secret = secret
    self.request = request
    self.server = server
  }

  func next(for connection: any PieceTaker) {
    guard let security = server.security, connection.isEncrypted else {
      let error = ClientError.badRequest("a token is good for encrypted connections only")
      return connection.take(.instead(.refusal(Refusal(error))))
    }
    self.connection = connection
    security.letIn(secret) { [self] result in
      var outcome = "done"
      if case .failure(let error) = result { outcome = error.code.rawValue }
      server.services.audit?.record(
        AuditEvent(user: nil, action: request.route.name, outcome: outcome))
      finish(result)
    }
  }

  func stop() { connection = nil }

  private func finish(_ result: Result<Enrollment, ClientError>) {
    let connection = connection
    self.connection = nil
    switch result {
    case .failure(let error): connection?.take(.instead(.refusal(Refusal(error))))
    case .success(let given):
      connection?.take(.instead(.own(request) { _, _, response in response.json.write(given) }))
    }
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ given: Enrollment) {
    beginObject()
    member("id", given.node)
    member("since", given.since)
    member("certificate", given.certificate)
    member("key", given.key)
    endObject()
  }
}
