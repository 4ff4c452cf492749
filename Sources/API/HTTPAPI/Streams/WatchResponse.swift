internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism

/// The response to a watch, a line for each event; or to a wait for one change.
final class WatchResponse: AnswerSource {
  enum Form {
    case once(ReplyForm)
    case lines(LineForm)
  }

  private let asked: ClientRequest
  private let form: Form
  private let request: Request
  private let server: HTTPServer
  private let options: WatchSubscription.Options
  private var context: RequestContext?
  private var watch: WatchSubscription?
  private var hasBegun = false

  let endsWithInput = true

  init(
    _ asked: ClientRequest, _ form: Form, for request: Request, on server: HTTPServer
  ) throws(ClientError) {
    (self.asked, self.form, self.request, self.server) = (asked, form, request, server)
    var duration = try request.timeout(server.limits)
    if case .once = form {
      let wait = try request.span(.wait).map { min($0, Limits.keyWaitMilliseconds) }
      duration = duration ?? wait.map { .milliseconds($0) } ?? server.limits.defaultTimeout
    }
    options = WatchSubscription.Options(duration: duration, rejectsFutureRevision: true)
  }

  func next(for connection: any PieceTaker) {
    if context == nil {
      let context = request.newContext(on: server)
      (self.context, watch) = (context, WatchSubscription(asked, options, in: context))
    }
    watch?.next { connection.take(self.piece(of: $0)) }
  }

  func stop() { context?.end() }

  private func piece(of news: News) -> AnswerPiece {
    switch (news, form) {
    case (.reply(let reply), .once(let form)): return .instead(.reply(reply, form))
    case (.reply(let reply), .lines(let form)):
      do throws(ClientError) {
        return form.piece(try form.line(of: reply), reply.stamp, hasBegun: &hasBegun)
      } catch {
        return form.end(error, hasBegun: hasBegun)
      }
    case (.end(let error), .once): return .instead(.refusal(Refusal(error ?? .nothingCame)))
    case (.end(let error), .lines(let form)): return form.end(error, hasBegun: hasBegun)
    }
  }
}
