internal import ClientProtocol
internal import Glibc
internal import NIOCore

extension ClientConnection {
  func deliver(_ reply: ClientReply, tag: UInt64) {
    precondition(
      tag >= firstTag && tag - firstTag < UInt64(exchanges.count),
      "ClientConnection: a reply for \(tag); open are \(exchanges.count) from \(firstTag)")
    guard tag != firstTag else { return deliverOldest(reply) }
    let place = exchanges.index(exchanges.startIndex, offsetBy: Int(tag - firstTag))
    guard case .waiting(let form, let start) = exchanges[place].state else {
      preconditionFailure("ClientConnection: a second reply for \(tag)")
    }
    server.gauges.answered(form, start, exchanges[place].heldBytes)
    exchanges[place].heldBytes = 0
    exchanges[place].state = .answered(.reply(reply, form))
    if context != nil { keep(reply, at: place) }
  }

  // Nearly every answer is due at once, and is written without being stored in its exchange.
  private func deliverOldest(_ reply: ClientReply) {
    let oldest = exchanges.removeFirst()
    guard case .waiting(let form, let start) = oldest.state else {
      preconditionFailure("ClientConnection: a second reply for \(firstTag)")
    }
    firstTag += 1
    server.gauges.answered(form, start, oldest.heldBytes)
    guard context != nil, !isClosing else { return }
    write(.reply(reply, form), oldest.delivery)
    sendIfMuch()
    settle()
  }

  // An answer that comes before its turn waits in memory and counts against the same bound as
  // requests. When there is no room, a read is refused after all. A write that was done cannot be
  // refused, so its connection is closed.
  private func keep(_ reply: ClientReply, at place: CircularBuffer<Exchange>.Index) {
    let size = reply.heldBytes
    if server.gauges.heldBytes + size <= server.limits.inFlightBytes {
      exchanges[place].heldBytes = size
      server.gauges.heldBytes += size
    } else if case .range = reply.body {
      exchanges[place].state = .answered(
        .refusal(
          Refusal(.overloaded("too many response bytes are buffered on this node; try again later"))
        ))
    } else {
      exchanges[place].state = .answered(.refusal(Refusal(.overloaded("cut off"))))
      cut()
    }
  }

  /// Writes the answers that are due: those of the oldest exchanges, up to the first that has none.
  func settle() {
    guard context != nil else { return }
    // Sending may close the connection, and then the following answers have no receiver.
    while context != nil, !isClosing, let oldest = exchanges.first,
      case .answered(let answer) = oldest.state
    {
      if case .stream(let source) = answer {
        begin(source)
        break
      }
      server.gauges.heldBytes -= oldest.heldBytes
      exchanges.removeFirst()
      firstTag += 1
      write(answer, oldest.delivery)
      sendIfMuch()
    }
    guard context != nil else { return }
    if !isClosing, let oldest = exchanges.first, case .receiving(owesContinue: true) = oldest.state
    {
      exchanges[exchanges.startIndex].state = .receiving(owesContinue: false)
      out.writeStaticString("HTTP/1.1 100 Continue\r\n\r\n")
      mark()
    }
    resumeReading()
  }

  private func write(_ answer: Exchange.Answer, _ given: ResponseWriter.Delivery) {
    var delivery = given
    if server.isDraining, exchanges.isEmpty { delivery.persistence = .close }
    let status: Int
    switch answer {
    case .reply(let reply, let form):
      status = server.writer.write(reply, as: form, delivery, into: &out)
    case .refusal(let refusal):
      status = server.writer.write(server.port.stamp, delivery, into: &out) {
        $0.refuse(refusal)
      }
    case .own(let request, let answer):
      status = server.writer.write(server.port.stamp, delivery, into: &out) {
        response throws(ClientError) in try answer(request, server, &response)
      }
    case .stream: preconditionFailure("ClientConnection: a stream is no single answer")
    case .allow(let methods):
      status = server.writer.write(server.port.stamp, delivery, into: &out) { response in
        (response.head.status, response.head.content) = (204, .none)
        response.head.allow = methods
      }
    }
    server.gauges.responses[status] += 1
    if delivery.persistence == .close { output = .closing }
    if exchanges.isEmpty { since = server.tick }
    mark()
  }

  /// Asks for a flush at the end of this turn.
  func mark() {
    guard !isMarked else { return }
    isMarked = true
    server.flushLater(self)
  }

  /// The end of a turn: sends the collected answers, and closes the connection after the last one.
  func flush() {
    isMarked = false
    guard isClosing else {
      send()
      return continueStreaming()
    }
    guard let context else { return }
    switch intake {
    case .idle: begin(.ended(.whole))
    case .head, .body, .discarding: begin(.ended(.torn))
    case .ended(let ending): begin(.ended(ending))
    }
    countSent(out.readableBytes)
    context.writeAndFlush(wrapOutboundOut(out)).assumeIsolated().whenComplete { _ in
      self.closeAfterAnswers()
    }
    out = ByteBuffer()
  }

  // So that a hundred large pages in one turn are checked one by one against the limit of unsent
  // bytes.
  private func sendIfMuch() {
    if out.readableBytes > Self.keptBytes, !isClosing { send() }
  }

  private func send() {
    let count = out.readableBytes
    guard let context, count > 0 else { return }
    countSent(count)
    context.writeAndFlush(wrapOutboundOut(out), promise: nil)
    // Once written, the buffer is ours alone again and `clear` keeps its space for the next turn.
    if out.capacity > Self.keptBytes { out = ByteBuffer() } else { out.clear() }
    guard self.context != nil, !context.channel.isWritable else { return }
    // No client can take a large response at once, so the first one is not lag.
    let wasLagging = unsentBytes > 0
    unsentBytes += count
    server.gauges.unsentBytes += count
    if (wasLagging && unsentBytes > server.limits.unsentBytes)
      || server.gauges.unsentBytes > server.limits.unsentBytesOfAll
    {
      cut()
    }
  }

  private func countSent(_ count: Int) {
    sentBytes += count
    server.gauges.sentBytes += UInt64(count)
  }

  /// Answers that exceed this are sent before the turn ends, and do not keep their space.
  private static var keptBytes: Int { 64 << 10 }

  /// All requests are answered, and the connection is not needed any more.
  func closeWhenSent() {
    guard !isClosing else { return }
    output = .closing
    mark()
  }

  private func closeAfterAnswers() {
    guard let context else { return }
    guard case .ended(.torn) = intake else { return context.close(promise: nil) }
    output = .closed
    since = server.tick
    // To close a socket with unread bytes resets the connection, and the client might lose the
    // answer.
    context.close(mode: .output).assumeIsolated().whenFailure { _ in
      self.context?.close(promise: nil)
    }
  }

  // MARK: Cutting off

  /// Checks the time limits; once a tick.
  func check(at tick: UInt64) {
    guard language != .http2 else { return }
    let limits = server.limits
    let age = tick - since
    if hasStalled(at: tick) { return cut() }
    switch intake {
    case .idle:
      if exchanges.isEmpty, age >= limits.idleTicks { context?.close(promise: nil) }
    case .head:
      if age >= limits.headTicks { refuseSlow("the request header") }
    case .body:
      if age >= limits.bodyTicks { refuseSlow("the request body") }
    case .discarding:
      if age >= limits.bodyTicks { cut() }
    case .ended:
      // The last answers have the time of any others; what the client sends behind them has less.
      switch (output, pace) {
      case (.closing, .steady): if age >= limits.stalledTicks { cut() }
      case (.closed, .steady): if age >= limits.lingerTicks { cut() }
      case (.open, _), (_, .lagging): break
      }
    }
  }

  /// Whether the client takes its answers slower than the slowest network that is served.
  private func hasStalled(at tick: UInt64) -> Bool {
    guard case .lagging(let since, let before) = pace else { return false }
    let taken = sentBytes - heldByChannel
    if taken - before >= server.limits.takenBytes {
      pace = .lagging(since: tick, taken: taken)
      return false
    }
    return tick - since >= server.limits.stalledTicks
  }

  private func refuseSlow(_ what: String) {
    server.gauges.connectionsCut += 1
    refuseRest(
      Refusal(
        ClientError(.timeout, "\(what) took too long", outcome: .notApplied, retryable: true),
        status: 408))
  }

  /// Closes once what is under way is answered; at once when nothing is.
  func drain() {
    guard language != .http2 else { return }
    endIfUnheard()
    guard exchanges.isEmpty else { return }
    switch intake {
    case .idle, .ended: closeWhenSent()
    case .head, .body, .discarding: return
    }
  }

  /// The client is to come back with TLS.
  func endPlain() {
    if case .streaming? = exchanges.first?.state { return reset() }
    guard language != .http2 else { return reset() }
    drain()
    // What is under way keeps it open: it ends behind that.
    if !exchanges.isEmpty { newest.delivery.persistence = .close }
  }

  /// Resets the connection of a client that breaks the rules.
  private func cut() {
    server.gauges.connectionsCut += 1
    reset()
  }

  /// Closes so that the client learns it at once: with SO_LINGER 0 the kernel sends a reset and
  /// forgets what was not sent (socket(7)).
  func reset() {
    guard let context else { return }
    // A channel that is no socket, as in tests, just closes.
    if let socket = context.channel as? any SocketOptionProvider {
      // On its event loop this takes effect before it returns.
      socket.setSoLinger(linger(l_onoff: 1, l_linger: 0)).whenComplete { _ in }
    }
    context.close(promise: nil)
  }
}
