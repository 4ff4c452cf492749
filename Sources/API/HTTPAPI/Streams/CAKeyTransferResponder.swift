internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Responds to a request that transfers the CA's private key, or uses it to issue another.
/// Such a request requires TLS and is recorded in the audit log. The response waits for file I/O
/// that runs off the event loop.
final class CAKeyTransferResponder: StreamingResponseSource {
  typealias Outcome = Result<@Sendable (inout JSONWriter) -> Void, ClientError>

  private let request: Request
  private let server: HTTPServer
  private let start: (any ClientTLSProvider, @escaping (Outcome) -> Void) -> Void
  private var connection: (any ResponseChunkReceiver)?

  let endsOnHalfClose = false

  init(
    for request: Request, on server: HTTPServer,
    _ start: @escaping (any ClientTLSProvider, @escaping (Outcome) -> Void) -> Void
  ) {
    (self.request, self.server, self.start) = (request, server, start)
  }

  func next(for connection: any ResponseChunkReceiver) {
    guard let security = server.security, connection.isEncrypted else {
      let error = ClientError.badRequest("this request needs TLS; use https://")
      return connection.receive(.complete(.rejection(HTTPRejection(error))))
    }
    if let denial = request.denial(on: server) {
      return connection.receive(.complete(.rejection(HTTPRejection(denial))))
    }
    self.connection = connection
    start(security, finish)
  }

  func stop() { connection = nil }

  private func finish(_ result: Outcome) {
    var (user, outcome): (String?, String) = (nil, "done")
    if case .user(let name, _)? = request.caller { user = name }
    if case .failure(let error) = result { outcome = error.code.rawValue }
    let subject = request.key.isEmpty ? "" : " for " + String(decoding: request.key, as: UTF8.self)
    server.services.audit?.record(
      AuditEvent(
        user: user, address: request.client.address, action: request.route.name + subject,
        outcome: outcome))
    switch result {
    case .failure(let error):
      connection.take()?.receive(.complete(.rejection(HTTPRejection(error))))
    case .success(let write):
      connection.take()?.receive(
        .complete(.local(request) { _, _, response in write(&response.json) }))
    }
  }
}
