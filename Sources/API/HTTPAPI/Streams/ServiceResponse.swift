internal import ClientProtocol
internal import ClientServices
internal import Determinism

/// The single response of a service that takes several calls, or waits.
final class ServiceResponse<Value: Sendable>: AnswerSource {
  typealias Start = (RequestContext, @escaping Completion<Value>) -> Void
  typealias Renderer = @Sendable (Value, inout Response) throws(ClientError) -> Void

  private let request: Request
  private let server: HTTPServer
  private let timeout: TimeSpan?
  private let start: Start
  private let render: Renderer
  private var context: RequestContext?
  /// A request that waits for other clients does not count as load.
  let endsWithInput: Bool

  init(
    _ request: Request, on server: HTTPServer, timeout: TimeSpan?, waits: Bool,
    _ start: @escaping Start, _ render: @escaping Renderer
  ) {
    self.request = request
    self.server = server
    self.timeout = timeout
    self.start = start
    self.render = render
    endsWithInput = waits
  }

  func next(for connection: any PieceTaker) {
    let context = request.newContext(on: server, timeout: timeout)
    self.context = context
    if let timeout { context.limitDuration(to: timeout) }
    if !endsWithInput { server.gauges.inFlight += 1 }
    start(context) { [render] result in
      switch result {
      case .failure(let error): connection.take(.instead(.refusal(Refusal(error))))
      case .success(let value):
        let reply = ClientReply(stamp: context.stamp, body: .progress(context.stamp.revision))
        let form = ReplyForm(.other) { _, response throws(ClientError) in
          try render(value, &response)
        }
        connection.take(.instead(.reply(reply, form)))
      }
    }
  }

  func stop() {
    guard let context = context.take() else { return }
    context.end()
    if !endsWithInput { server.gauges.inFlight -= 1 }
  }
}

extension Request {
  /// Has a service respond to this request.
  /// - Parameter waits: it may take as long as the client stays connected, whatever `timeout_ms`.
  func serve<Value: Sendable>(
    _ limits: Limits, waits: Bool = false, _ start: @escaping ServiceResponse<Value>.Start,
    render: @escaping ServiceResponse<Value>.Renderer
  ) throws(ClientError) -> Route.Question {
    let timeout = waits ? nil : try timeout(limits)
    return .run { ServiceResponse(self, on: $0, timeout: timeout, waits: waits, start, render) }
  }

  /// The same for a service that ends with a write, whose result `form` shows.
  func serve(
    _ limits: Limits, as form: ReplyForm, _ start: @escaping ServiceResponse<CommandResult>.Start
  ) throws(ClientError) -> Route.Question {
    try serve(limits, start) { result, response throws(ClientError) in
      try form.render(.written(result), &response)
    }
  }
}
