internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// The response to a request that carries the CA's key in either direction. It needs TLS, is
/// audited, and waits for files that are used off the event loop.
final class SecurityResponse: AnswerSource {
  typealias Outcome = Result<@Sendable (inout JSONWriter) -> Void, ClientError>

  private let request: Request
  private let server: HTTPServer
  private let start: (any ClientSecurity, @escaping (Outcome) -> Void) -> Void
  private var connection: (any PieceTaker)?

  let endsWithInput = false

  init(
    for request: Request, on server: HTTPServer,
    _ start: @escaping (any ClientSecurity, @escaping (Outcome) -> Void) -> Void
  ) {
    (self.request, self.server, self.start) = (request, server, start)
  }

  func next(for connection: any PieceTaker) {
    guard let security = server.security, connection.isEncrypted else {
      let error = ClientError.badRequest("this request needs TLS; use https://")
      return connection.take(.instead(.refusal(Refusal(error))))
    }
    if let denial = request.denial(on: server) {
      return connection.take(.instead(.refusal(Refusal(denial))))
    }
    self.connection = connection
    start(security, finish)
  }

  func stop() { connection = nil }

  private func finish(_ result: Outcome) {
    var (user, outcome): (String?, String) = (nil, "done")
    if case .user(let name, _)? = request.caller { user = name }
    if case .failure(let error) = result { outcome = error.code.rawValue }
    server.services.audit?.record(
      AuditEvent(user: user, action: request.route.name, outcome: outcome))
    switch result {
    case .failure(let error): connection.take()?.take(.instead(.refusal(Refusal(error))))
    case .success(let write):
      connection.take()?.take(.instead(.own(request) { _, _, response in write(&response.json) }))
    }
  }
}
