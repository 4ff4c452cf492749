internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

extension ClientConnection: HTTP2RequestServer {
  func makeHandler(_ fields: HTTP2Fields, _ output: any HTTP2ResponseSink)
    -> (any HTTP2RequestHandler)?
  {
    do throws(FramingError) {
      return HTTP2Exchange(try RequestHead(fields, server.limits), on: self, output)
    } catch {
      guard case .headTooLarge = error else { return nil }
      return HTTP2Exchange(nil, on: self, output)
    }
  }
}

/// One request and its response on an HTTP/2 stream. Any call of `output` may stop it.
final class HTTP2Exchange: HTTP2RequestHandler, ClientReplyReceiver, ResponseChunkReceiver {
  private let connection: ClientConnection
  private var server: HTTPServer { connection.server }
  /// The request head, or nil if it exceeded the size limits.
  private let head: RequestHead?
  /// Nil once the stream has closed.
  private var output: (any HTTP2ResponseSink)?
  /// The request's progress. Its state is `responseReady` once the whole response is decided.
  private var exchange: HTTPExchange
  /// The request, until its body is complete.
  private var request: Request?
  private var body = ByteBuffer()
  private var receivedBytes = 0
  private var hasInputEnded = false
  private var unsentBytes = 0
  /// Small responses count only in their user's account: the limit on streams bounds them, and they
  /// are never rejected, so they could take the whole budget from other users.
  private var smallBytes = 0 {
    didSet { exchange.buffered.account.add(smallBytes - oldValue, to: .responseBytes) }
  }
  private var memory: ResponseMemory?
  private let startTick: UInt64
  private var lastWriteTick: UInt64 = 0

  init(_ head: RequestHead?, on connection: ClientConnection, _ output: any HTTP2ResponseSink) {
    (self.head, self.connection, self.output) = (head, connection, output)
    exchange = connection.makeExchange(
      .receiving(needsContinue: false), .init(isHead: head?.method == .head))
    startTick = connection.server.tick
  }

  var isUrgent: Bool {
    if case .request(let request)? = try? head.map(connection.route) {
      request.route.isUrgent
    } else {
      false
    }
  }

  var isEncrypted: Bool { connection.isEncrypted }

  private var isReceiving: Bool {
    if case .receiving = exchange.state { output != nil } else { false }
  }

  // MARK: Receiving

  func start() {
    connection.http2Requests += 1
    do throws(HTTPRejection) {
      guard let head else { throw .headTooLarge(server.limits) }
      switch try connection.route(head) {
      case .allow(let methods): respond(.allow(methods))
      case .request(let request):
        (self.request, exchange.route) = (request, request.route)
        if request.fields.expectsContinue {
          output?.send(head: [(":status", "100")], isLast: false)
        }
      }
    } catch {
      respond(.rejection(error))
    }
  }

  func receive(_ part: UnsafeRawBufferPointer) {
    receivedBytes += part.count
    guard receivedBytes <= head?.fields.contentLength ?? .max else {
      return output?.reset(isMalformed: true) ?? ()
    }
    // The rest of a rejected body is discarded, up to a limit.
    guard let request else {
      return receivedBytes > 2 * server.limits.bodyBytes
        ? output?.reset(isMalformed: false) ?? () : ()
    }
    // Keep buffering during the password check, because the client may fill the stream's window
    // anyway. Until the check ends, the body counts against the client's IP address.
    if let role = connection.roleRequiredToBuffer(receivedBytes, of: request) {
      authenticate(request, as: role) {}
    }
    guard isReceiving else { return }
    do throws(HTTPRejection) {
      try connection.buffer(ByteBuffer(bytes: part), in: &body, of: request, &exchange.buffered)
    } catch {
      respond(.rejection(error))
    }
  }

  func inputEnded() {
    hasInputEnded = true
    guard receivedBytes == head?.fields.contentLength ?? receivedBytes else {
      // A client may stop sending a body that has been rejected.
      return isReceiving ? output?.reset(isMalformed: true) ?? () : ()
    }
    guard let request = request.take() else { return }
    let isDelayed = server.largeMessages.delays(bodyBytes: body.readableBytes)
    authenticate(request, as: connection.roleRequiredToPerform(request), isDelayed: isDelayed) {
      self.dispatch(request)
    }
  }

  private func authenticate(
    _ request: Request, as role: RequiredRole?, isDelayed: Bool = false, next: @escaping () -> Void
  ) {
    let isStillNeeded = { self.isReceiving }
    connection.checkCredential(
      of: request, as: role, isDelayed: isDelayed, isStillNeeded: isStillNeeded
    ) {
      [self] denial in
      guard isReceiving else { return }
      exchange.buffered.transfer(to: request.account)
      if let denial { respond(denial) } else { next() }
    }
  }

  private func dispatch(_ request: Request) {
    guard !connection.permit.isRevoked else { return connection.reset() }
    exchange.buffered.transfer(to: request.account)
    if let rejection = connection.overload(for: request) { return respond(.rejection(rejection)) }
    let work = connection.runHandler(for: request, body)
    body = ByteBuffer()
    switch work {
    case .respond(let response): respond(response)
    case .call(let call, let renderer, let timeout):
      exchange.state = .waiting(renderer, since: .now())
      server.group.inFlight.add(1, for: request.account)
      server.services.submit(
        call, as: request.caller, from: request.client.address, timeout: timeout,
        minIndex: request.fields.minIndex, to: self,
        tag: 0)
    }
  }

  // MARK: Responding

  func deliver(_ reply: ClientReply, tag: UInt64) {
    guard server.largeMessages.isLarge(reply) else { return deliverNow(reply) }
    server.largeMessages.submit(reply, for: exchange.buffered.account, deliverNow)
  }

  private func deliverNow(_ reply: ClientReply) {
    guard case .waiting(let renderer, let start) = exchange.state else {
      preconditionFailure("HTTP2Exchange: a second reply")
    }
    connection.recordReply(to: &exchange, renderer, start)
    // A read is rejected before it is rendered, which is the expensive part.
    let isRead =
      switch reply.body {
      case .range, .found(.history), .found(.keys): true
      default: false
      }
    if output != nil, isRead, !reserve(reply.bufferedBytes) {
      return respond(.rejection(.tooManyResponseBytes))
    }
    respond(.reply(reply, renderer))
  }

  private func respond(_ response: HTTPExchange.Response) {
    (request, body) = (nil, ByteBuffer())
    if case .stream(let source) = response {
      exchange.state = .streaming(StreamingResponseState(source))
      return requestChunk()
    }
    finish()
    guard output != nil else { return }
    var text = ByteBuffer()
    connection.render(response, of: exchange, into: &text)
    let fields = ResponseHead.readHTTP2Fields(from: &text)
    output?.send(head: fields, isLast: text.readableBytes == 0)
    if text.readableBytes > 0 { send(Array(buffer: text), isLast: true) }
  }

  private func finish() {
    let state = exchange.state
    (exchange.state, exchange.buffered.amount) = (.responseReady(.allow("")), 0)
    if case .streaming(let streaming) = state { streaming.source.stop() }
  }

  private func requestChunk() {
    guard case .streaming(var streaming) = exchange.state, !streaming.isChunkRequested else {
      return
    }
    streaming.isChunkRequested = true
    exchange.state = .streaming(streaming)
    streaming.source.next(for: self)
  }

  func receive(_ chunk: ResponseChunk) {
    guard case .streaming(var streaming) = exchange.state else { return }
    streaming.isChunkRequested = false
    let isReserved = streaming.source.reservesMemory
    var (bytes, isLast) = (Bytes(), false)
    switch chunk {
    case .complete(let response): return respond(response)
    case .aborted: return output?.reset(isMalformed: false) ?? ()
    case .begin(let head, let length, let first):
      let framing =
        length.map { StreamingResponseState.Framing.sized(remaining: $0) } ?? .untilClose
      var text = ByteBuffer()
      server.metrics.responses[server.writer.write(head, framing, .init(), into: &text)] += 1
      output?.send(head: ResponseHead.readHTTP2Fields(from: &text), isLast: false)
      (streaming.framing, isLast) = (framing, exchange.delivery.isHead)
      if !isLast { bytes = first }
    case .more(let more): bytes = more
    case .end(let last): (bytes, isLast) = (last, true)
    }
    guard output != nil else { return }
    if case .sized(let remaining)? = streaming.framing {
      bytes = bytes.prefix(remaining)
      streaming.framing = .sized(remaining: remaining - bytes.count)
      isLast = isLast || remaining == bytes.count
    }
    exchange.state = .streaming(streaming)
    if isLast { finish() }
    send(Array(bytes), isLast: isLast, isReserved: isReserved)
  }

  /// Returns whether there is room for a response. One admitted by an estimate always fits.
  private func reserve(_ size: Int) -> Bool {
    memory?.grow(to: size)
    guard memory == nil, size > server.limits.smallBodyBytes else { return true }
    let wanted = ResponseMemory(server.group.unsentBytes, exchange.buffered.account)
    if wanted.require(size) { memory = wanted }
    return memory != nil
  }

  private func send(_ bytes: [UInt8], isLast: Bool, isReserved: Bool = false) {
    guard let output else { return }
    let count = bytes.count
    guard isReserved || reserve(count) else {
      connection.client.recordRejection(
        of: "a response", for: exchange.buffered.account, reason: "too many are not being read")
      return output.reset(isMalformed: false)
    }
    unsentBytes += count
    if memory == nil, count <= server.limits.smallBodyBytes { smallBytes += count }
    lastWriteTick = server.tick
    output.send(bytes, isLast: isLast) { [self] in
      guard self.output != nil else { return }
      (unsentBytes, smallBytes) = (unsentBytes - count, 0)
      memory.take()?.release()
      requestChunk()
    }
  }

  // MARK: Ending

  func tick() {
    let limits = server.limits
    if unsentBytes > 0, output?.isBeingRead == true { lastWriteTick = server.tick }
    let allowed = limits.stalledTicks * UInt64(1 + unsentBytes / limits.minProgressBytes)
    let isStalled = unsentBytes > 0 && server.tick - lastWriteTick >= allowed
    guard isStalled || (!hasInputEnded && server.tick - startTick >= limits.bodyTicks) else {
      return
    }
    server.metrics.slowConnectionsClosed += 1
    guard isReceiving else { return output?.reset(isMalformed: false) ?? () }
    respond(.rejection(.slow("the request body")))
  }

  func drain(isOverdue: Bool) -> DrainProgress {
    // End a watch only after its head is sent, because a browser does not reconnect after an error.
    if case .streaming(let streaming) = exchange.state,
      !streaming.source.interrupt(mayRedirect: connection.mayRedirect), streaming.framing != nil,
      streaming.source.endsOnHalfClose
    {
      receive(.end([]))
    }
    switch exchange.state {
    case .receiving: return hasInputEnded ? .waitingForNode : .waitingForClient
    case .waiting: return .waitingForNode
    case .streaming(let streaming):
      return streaming.framing == nil ? .waitingForNode : .waitingForClient
    case .responseReady, .rejectionDelayed: return .waitingForClient
    }
  }

  func stop() {
    connection.http2Requests -= 1
    connection.stateStartTick = server.tick
    (output, request, body, smallBytes) = (nil, nil, ByteBuffer(), 0)
    memory.take()?.release()
    // A call that the node still has stays charged until its reply.
    if case .waiting = exchange.state { return }
    finish()
  }
}

extension ResponseHead {
  /// Consumes a head that `write` has produced, so that both versions of HTTP have the same fields.
  fileprivate static func readHTTP2Fields(from text: inout ByteBuffer)
    -> [(name: String, value: String)]
  {
    func readLine() -> String? {
      guard let end = text.readableBytesView.firstIndex(of: 0x0d) else { return nil }
      defer { text.moveReaderIndex(forwardBy: 2) }
      return text.readString(length: end - text.readerIndex)
    }
    var fields = [(":status", String((readLine() ?? "").dropFirst("HTTP/1.1 ".count).prefix(3)))]
    while let line = readLine(), let colon = line.utf8.firstIndex(of: UInt8(ascii: ":")) {
      fields.append((line[..<colon].lowercased(), String(line[colon...].dropFirst(2))))
    }
    return fields
  }
}
