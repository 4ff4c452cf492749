internal import ClientProtocol
internal import ClientServices

/// Responds with state that it fetches from the local node. The fetch starts once all earlier
/// responses on the connection are written, so it sees the effects of their requests.
final class NodeQueryResponder<Value: Sendable>: StreamingResponseSource {
  typealias Fetch = @Sendable (Request, HTTPServer, @escaping Completion<Value>) -> Void
  typealias Renderer =
    @Sendable (Result<Value, ClientError>, Request, HTTPServer, inout Response) throws(ClientError)
    -> Void

  private let request: Request
  private let server: HTTPServer
  private let fetch: Fetch
  private let render: Renderer
  private var connection: (any ResponseChunkReceiver)?

  let endsOnHalfClose = false

  init(
    _ request: Request, on server: HTTPServer, fetch: @escaping Fetch, render: @escaping Renderer
  ) {
    self.request = request
    self.server = server
    self.fetch = fetch
    self.render = render
  }

  func next(for connection: any ResponseChunkReceiver) {
    if let denial = request.denial(on: server) {
      return connection.receive(.complete(.rejection(HTTPRejection(denial))))
    }
    self.connection = connection
    fetch(request, server) { [weak self] in self?.respond(with: $0) }
  }

  func stop() { connection = nil }

  private func respond(with result: Result<Value, ClientError>) {
    let handler: Route.LocalHandler = { [render] request, server, response throws(ClientError) in
      // The caller's role may have been revoked before the state was read.
      if request.route.method == .get, let denial = request.denial(on: server) { throw denial }
      try render(result, request, server, &response)
    }
    connection.take()?.receive(.complete(.local(request, handler)))
  }
}
