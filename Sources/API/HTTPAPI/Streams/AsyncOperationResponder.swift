internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import NIOCore

/// Runs an operation that needs several calls to the node or that waits, such as acquiring a lock,
/// and produces its single HTTP response.
final class AsyncOperationResponder<Value: Sendable>: StreamingResponseSource {
  typealias StartFunction = (RequestContext, @escaping Completion<Value>) -> Void
  typealias Renderer = @Sendable (Value, inout Response) throws(ClientError) -> Void

  private let request: Request
  private let server: HTTPServer
  private let timeout: TimeSpan?
  private let start: StartFunction
  private let render: Renderer
  private var context: RequestContext?
  private let startTime = NIODeadline.now()
  /// Whether the operation is canceled when the client half-closes the connection. True for
  /// long-running requests such as waiting for a lock, which also do not count toward the in-flight
  /// limit.
  let endsOnHalfClose: Bool

  init(
    _ request: Request, on server: HTTPServer, timeout: TimeSpan?, isLongRunning: Bool,
    _ start: @escaping StartFunction, _ render: @escaping Renderer
  ) {
    self.request = request
    self.server = server
    self.timeout = timeout
    self.start = start
    self.render = render
    endsOnHalfClose = isLongRunning
  }

  func next(for connection: any ResponseChunkReceiver) {
    let context = request.newContext(on: server, timeout: timeout)
    self.context = context
    if let timeout { context.limitDuration(to: timeout) }
    if !endsOnHalfClose { server.group.inFlight.add(1, for: request.account) }
    start(context) { [render, request] result in
      switch result {
      case .failure(.interrupted) where context.interruption == .redirect:
        var redirect = HTTPRejection(.interrupted, status: 307)
        redirect.location = request.location(replacing: request.resumeParameters)
        connection.receive(.complete(.rejection(redirect)))
      case .failure(let error): connection.receive(.complete(.rejection(HTTPRejection(error))))
      case .success(let value):
        let reply = ClientReply(header: context.header, body: .progress(context.header.revision))
        let renderer = ReplyRenderer(.other) { _, response throws(ClientError) in
          try render(value, &response)
        }
        connection.receive(.complete(.reply(reply, renderer)))
      }
    }
  }

  func interrupt(mayRedirect: Bool) -> Bool {
    context?.interrupt(mayRedirect && request.fields.isSafeToRedirect ? .redirect : .retry)
    return true
  }

  func stop() {
    guard let context = context.take() else { return }
    context.end()
    guard !endsOnHalfClose else { return }
    server.group.inFlight.add(-1, for: request.account)
    request.client.recordDuration(.now() - startTime, of: request.route.name, for: request.account)
  }
}

extension Request {
  /// Returns an action that runs a service operation and renders its result.
  /// - Parameter isLongRunning: If true, the operation may run as long as the client stays
  ///   connected, regardless of `timeout_ms`.
  func serve<Value: Sendable>(
    _ limits: Limits, isLongRunning: Bool = false,
    _ start: @escaping AsyncOperationResponder<Value>.StartFunction,
    render: @escaping AsyncOperationResponder<Value>.Renderer
  ) throws(ClientError) -> Route.Action {
    let timeout = isLongRunning ? nil : try timeout(limits)
    return .run {
      AsyncOperationResponder(
        self, on: $0, timeout: timeout, isLongRunning: isLongRunning, start, render)
    }
  }

  /// Returns an action for a service operation that ends with a write, whose result is passed to
  /// `renderer`.
  func serve(
    _ limits: Limits, as renderer: ReplyRenderer,
    _ start: @escaping AsyncOperationResponder<CommandResult>.StartFunction
  ) throws(ClientError) -> Route.Action {
    try serve(limits, start) { result, response throws(ClientError) in
      try renderer.render(.written(result), &response)
    }
  }
}
