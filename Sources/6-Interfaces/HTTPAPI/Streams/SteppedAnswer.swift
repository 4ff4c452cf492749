internal import BinaryCodec
internal import ClientProtocol

/// An answer for which the node is asked more than once: what it says decides what it is asked
/// next.
final class SteppedAnswer: AnswerSource, ReplyReceiver {
  enum Step {
    case ask(ClientRequest, then: (ClientReply.Body) throws(ClientError) -> Step)
    /// Something that takes its time: the step that follows is handed to the closure.
    case wait((@escaping (Result<Step, ClientError>) -> Void) -> Void)
    /// A part of the request is applied for good; the text says which, for later errors.
    indirect case partlyApplied(String, then: Step)
    /// The last reply is shown like this.
    case answer(ReplyForm)
  }

  private let server: HTTPServer
  private let request: Request
  private let first: Step
  private var then: ((ClientReply.Body) throws(ClientError) -> Step)?
  private var connection: (any PieceTaker)?
  private var appliedPart: String?

  let endsWithInput = false

  init(_ request: Request, on server: HTTPServer, _ first: Step) {
    self.request = request
    self.server = server
    self.first = first
  }

  func next(for connection: any PieceTaker) {
    self.connection = connection
    // It counts like a request with one step: more are refused while too many wait.
    server.gauges.inFlight += 1
    take(
      ClientReply(stamp: server.port.stamp, body: .progress(server.port.stamp.revision))
    ) { () throws(ClientError) in first }
  }

  func stop() {
    connection = nil
    server.gauges.inFlight -= 1
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    // Nil: the client has gone.
    guard connection != nil else { return }
    take(reply) { () throws(ClientError) in
      if case .failed(let error) = reply.body { throw error }
      guard let then else { throw .unexpectedReply }
      return try then(reply.body)
    }
  }

  private func take(_ reply: ClientReply, _ next: () throws(ClientError) -> Step) {
    do throws(ClientError) {
      switch try next() {
      case .ask(let asked, let then):
        self.then = then
        server.port.submit(try request.call(asked, server.limits), from: self, tag: 0)
      case .wait(let begin):
        begin { result in
          guard self.connection != nil else { return }
          self.take(reply) { () throws(ClientError) in try result.get() }
        }
      case .partlyApplied(let part, let step):
        appliedPart = part
        take(reply) { () throws(ClientError) in step }
      case .answer(let form): finish(.reply(reply, form))
      }
    } catch {
      guard let appliedPart else { return finish(.refusal(Refusal(error))) }
      let partial = ClientError(
        error.code, "\(error.message); \(appliedPart)", outcome: .unknown,
        retryable: error.retryable, leader: error.leader)
      finish(.refusal(Refusal(partial)))
    }
  }

  private func finish(_ answer: Exchange.Answer) {
    let connection = connection
    self.connection = nil
    connection?.take(.instead(answer))
  }
}
