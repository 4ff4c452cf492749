internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism

/// The response to a watch (one line per event) or to a long poll for one change.
///
/// Events that find no room in the budget are dropped, and read again from history once there is.
final class WatchResponseSource: StreamingResponseSource {
  enum LongPollOrStream {
    case once(ReplyRenderer)
    case lines(EventStreamRenderer)
  }

  private var clientRequest: ClientRequest
  private let mode: LongPollOrStream
  private let request: Request
  private let server: HTTPServer
  private var options: WatchSubscription.Options
  private var context: RequestContext?
  private var watch: WatchSubscription?
  private var hasStarted = false
  private var deadline = Instant.distantFuture
  private lazy var memory = ResponseMemory(server.group.unsentBytes, request.account)
  /// Whether the client has received some parts of a revision, but not the last.
  private var isMidRevision = false

  let endsOnHalfClose = true
  let reservesMemory = true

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
      deadline = options.duration.map { context.now + $0 } ?? deadline
      context.onEnd(memory.release)
      expireWhenInterrupted(context, connection)
    }
    if !isMidRevision { memory.release() }
    pull(for: connection)
  }

  private func pull(for connection: any ResponseChunkReceiver) {
    watch?.next { [self] update in
      guard case .reply(let reply) = update else { return connection.receive(chunk(of: update)) }
      // A resumed watch has already announced its start.
      if hasStarted, case .watching = reply.body { return pull(for: connection) }
      let output = chunk(of: update)
      guard let size = shortage(for: output, of: reply) else { return connection.receive(output) }
      watch.take()?.cancel()
      if case .watch(var query) = clientRequest, case .changes(let revisions) = reply.body {
        query.from = revisions.first?.revision
        clientRequest = .watch(query)
      }
      memory.reserve(size, on: server.loop) { [self] in resume(for: connection) }
    }
  }

  /// Reserves memory for `chunk`. If there is no room, returns the size to wait for.
  private func shortage(for chunk: ResponseChunk, of reply: ClientReply) -> Int? {
    var (size, isPart) = (0, false)
    if case .range(let page) = reply.body { size = page.bufferedBytes * Limits.jsonExpansion }
    if case .more(let lines) = chunk, case .changes(let revisions) = reply.body {
      // A revision cannot pause once a part is sent, so its first part reserves for the later ones.
      isPart = revisions.last?.isPart == true
      size = max(lines.count, isPart ? Limits.eventPageBytes * Limits.jsonExpansion : 0)
    }
    if isMidRevision { memory.grow(to: size) }
    // Wait for twice the size, because more events may have arrived by then.
    guard size <= server.limits.smallBodyBytes || memory.tryReserve(size) else {
      return isPart ? size : 2 * size
    }
    isMidRevision = isPart
    return nil
  }

  private func resume(for connection: any ResponseChunkReceiver) {
    guard let context else { return }
    if case .watch = clientRequest, options.duration != nil {
      options.duration = max(deadline.since(context.now), .milliseconds(1))
    }
    options.retriesOnOverload = true
    watch = WatchSubscription(clientRequest, options, in: context)
    pull(for: connection)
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
