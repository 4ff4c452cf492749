internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism

/// The response to a watch (one line per event) or to a long poll for one change.
final class WatchResponseSource: StreamingResponseSource {
  enum LongPollOrStream {
    case once(ReplyRenderer)
    case lines(EventStreamRenderer)
  }

  private let clientRequest: ClientRequest
  private let mode: LongPollOrStream
  private let request: Request
  private let server: HTTPServer
  private let options: WatchSubscription.Options
  private var context: RequestContext?
  private var watch: WatchSubscription?
  private var hasStarted = false

  let endsOnHalfClose = true

  init(
    _ clientRequest: ClientRequest, _ mode: LongPollOrStream, for request: Request,
    on server: HTTPServer
  ) throws(ClientError) {
    (self.clientRequest, self.mode, self.request, self.server) = (
      clientRequest, mode, request, server
    )
    var duration = try request.duration(server.limits)
    if case .once = mode {
      let wait = try request.duration(.wait).map { min($0, Limits.keyWaitMilliseconds) }
      duration = duration ?? wait.map { .milliseconds($0) } ?? server.limits.defaultTimeout
    }
    options = WatchSubscription.Options(duration: duration, rejectsFutureRevision: true)
  }

  func next(for connection: any ResponseChunkReceiver) {
    if context == nil {
      let context = request.newContext(on: server)
      (self.context, watch) = (context, WatchSubscription(clientRequest, options, in: context))
      expireWhenInterrupted(context, connection)
    }
    watch?.next { connection.receive(self.chunk(of: $0)) }
  }

  func stop() { context?.end() }

  func interrupt(mayRedirect: Bool) -> Bool {
    context?.interrupt(.retry)
    return false
  }

  /// Makes a connection drain end a long poll as if it had timed out. A 1 ms delay lets a new poll
  /// find its change first. The reported revision is at most `after`, so a retry misses no change.
  private func expireWhenInterrupted(
    _ context: RequestContext, _ connection: any ResponseChunkReceiver
  ) {
    guard case .awaitChange(_, let after) = clientRequest else { return }
    context.onInterrupt {
      context.schedule(after: .milliseconds(1)) {
        let own = context.header
        let header = ReplyHeader(
          node: own.node, term: own.term, index: own.index, revision: min(own.revision, after))
        connection.receive(
          self.chunk(of: .reply(ClientReply(header: header, body: .progress(after)))))
      }
    }
  }

  private func chunk(of update: WatchUpdate) -> ResponseChunk {
    switch (update, mode) {
    case (.reply(let reply), .once(let renderer)): return .complete(.reply(reply, renderer))
    case (.reply(let reply), .lines(let renderer)):
      do throws(ClientError) {
        return renderer.chunk(try renderer.line(of: reply), reply.header, hasStarted: &hasStarted)
      } catch {
        return renderer.end(error, hasStarted: hasStarted)
      }
    case (.end(let error), .once):
      return .complete(.rejection(HTTPRejection(error ?? .waitTimedOut)))
    case (.end(let error), .lines(let renderer)): return renderer.end(error, hasStarted: hasStarted)
    }
  }
}
