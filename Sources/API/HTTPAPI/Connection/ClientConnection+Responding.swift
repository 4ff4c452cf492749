internal import ClientConnections
internal import ClientProtocol
internal import NIOCore

extension ClientConnection {
  static let tlsHandlerName = "tls"

  func deliver(_ reply: ClientReply, tag: UInt64) {
    guard server.largeMessages.isLarge(reply) else { return deliverNow(reply, tag: tag) }
    let account = exchanges[offset: Int(tag - firstTag)].buffered.account
    server.largeMessages.submit(reply, for: account) { self.deliverNow($0, tag: tag) }
  }

  private func deliverNow(_ reply: ClientReply, tag: UInt64) {
    precondition(
      tag >= firstTag && tag - firstTag < UInt64(exchanges.count),
      "ClientConnection: a reply for \(tag); open are \(exchanges.count) from \(firstTag)")
    guard tag != firstTag else { return deliverOldest(reply) }
    let index = exchanges.index(exchanges.startIndex, offsetBy: Int(tag - firstTag))
    guard case .waiting(let renderer, let start) = exchanges[index].state else {
      preconditionFailure("ClientConnection: a second reply for \(tag)")
    }
    recordReply(to: &exchanges[index], renderer, start)
    exchanges[index].state = .responseReady(.reply(reply, renderer))
    if context != nil { buffer(reply, at: index) }
  }

  // Fast path for a reply to the oldest pending request, the common case: writes the response
  // directly instead of storing it in `exchanges`.
  private func deliverOldest(_ reply: ClientReply) {
    var oldest = exchanges.removeFirst()
    guard case .waiting(let renderer, let start) = oldest.state else {
      preconditionFailure("ClientConnection: a second reply for \(firstTag)")
    }
    firstTag += 1
    recordReply(to: &oldest, renderer, start)
    guard context != nil, !isClosing else { return }
    write(.reply(reply, renderer), of: &oldest)
    sendIfBufferIsLarge()
    writeReadyResponses()
  }

  // Buffers a reply that must wait for earlier responses on the connection. It counts against the
  // same memory limit as request bodies. If that limit is exceeded, the reply to a read is replaced
  // by a rejection. A write that was already applied cannot be reported as rejected, so the
  // connection is reset instead.
  private func buffer(_ reply: ClientReply, at index: CircularBuffer<HTTPExchange>.Index) {
    let size = reply.bufferedBytes
    if exchanges[index].buffered.admits(size) {
      exchanges[index].buffered.amount = size
    } else if case .range = reply.body {
      exchanges[index].state = .responseReady(.rejection(.tooManyResponseBytes))
    } else {
      exchanges[index].state = .responseReady(.rejection(HTTPRejection(.overloaded("cut off"))))
      abort()
    }
  }

  /// Writes responses in request order, stopping at the first exchange that has no response yet.
  func writeReadyResponses() {
    guard context != nil else { return }
    // Sending may close the connection, so check the context on every iteration.
    while context != nil, !isClosing, var oldest = exchanges.first,
      case .responseReady(let response) = oldest.state
    {
      if case .stream(let source) = response {
        startStreaming(source)
        break
      }
      oldest.buffered.amount = 0
      exchanges.removeFirst()
      firstTag += 1
      write(response, of: &oldest)
      sendIfBufferIsLarge()
    }
    guard context != nil else { return }
    if !isClosing, let oldest = exchanges.first, case .receiving(needsContinue: true) = oldest.state
    {
      exchanges[exchanges.startIndex].state = .receiving(needsContinue: false)
      out.writeStaticString("HTTP/1.1 100 Continue\r\n\r\n")
      scheduleFlush()
    }
    resumeReading()
  }

  private func write(_ response: HTTPExchange.Response, of exchange: inout HTTPExchange) {
    if listener.phase != .serving, exchanges.isEmpty { exchange.delivery.persistence = .close }
    render(response, of: exchange, into: &out)
    if exchange.delivery.persistence == .close { outputState = .closing }
    if exchanges.isEmpty { stateStartTick = server.tick }
    scheduleFlush()
  }

  /// Schedules a flush at the end of this event-loop iteration.
  func scheduleFlush() {
    guard !isFlushScheduled else { return }
    isFlushScheduled = true
    server.flushLater(self)
  }

  /// Sends the buffered responses at the end of an event-loop iteration, and closes the connection
  /// if the final response is among them.
  func flush() {
    isFlushScheduled = false
    guard isClosing else {
      send()
      return continueStreaming()
    }
    guard let context, outputState != .closed else { return }
    switch inputState {
    case .idle: setInputState(.ended(.afterRequest))
    case .head, .body, .discarding: setInputState(.ended(.midRequest))
    case .ended(let reason): setInputState(.ended(reason))
    }
    countSent(out.readableBytes)
    context.writeAndFlush(wrapOutboundOut(out)).assumeIsolated().whenComplete { _ in
      self.closeAfterResponses()
    }
    out = ByteBuffer()
  }

  // Sends a large output buffer without waiting for the end of the event-loop iteration, so that
  // the limit on unsent bytes is enforced after each large response.
  private func sendIfBufferIsLarge() {
    if out.readableBytes > Self.retainedCapacity, !isClosing { send() }
  }

  private func send() {
    let count = out.readableBytes
    guard let context, count > 0 else { return }
    countSent(count)
    isSending = true
    context.writeAndFlush(wrapOutboundOut(out), promise: nil)
    isSending = false
    // After the write the buffer is uniquely referenced again, so `clear` keeps its capacity for
    // reuse.
    if out.capacity > Self.retainedCapacity { out = ByteBuffer() } else { out.clear() }
    guard self.context != nil, !context.channel.isWritable else { return }
    if let streaming, streaming.framing != nil, streaming.source.reservesMemory { return }
    // Apply the per-connection limit only if earlier output was already unsent, so that a single
    // large response does not disconnect a healthy client.
    let memory = unsent ?? ResponseMemory(server.group.unsentBytes, client.account)
    let (wasLagging, total) = (unsent != nil, memory.bytes + count)
    unsent = memory
    if !memory.require(total) || (wasLagging && total > server.limits.unsentBytes) {
      client.recordRejection(of: "a response", for: client.account, reason: "it is not being read")
      abort()
    }
  }

  private func countSent(_ count: Int) {
    sentBytes += count
    server.metrics.sentBytes += UInt64(count)
  }

  /// Output larger than this is sent before the event-loop iteration ends, and its buffer is not
  /// reused.
  private static var retainedCapacity: Int { 64 << 10 }

  /// Closes the connection once the buffered responses have been sent.
  func closeWhenSent() {
    guard !isClosing else { return }
    outputState = .closing
    scheduleFlush()
  }

  private func closeAfterResponses() {
    guard let context else { return }
    switch inputState {
    case .ended(.midRequest): break
    // A drain keeps the socket until the response is acknowledged.
    case .ended(.afterRequest) where listener.phase != .serving: break
    case .idle, .head, .body, .discarding, .ended: return context.close(promise: nil)
    }
    outputState = .closed
    stateStartTick = server.tick
    // Half-close first: closing a socket with unread bytes resets the connection, and the client
    // might lose the response.
    context.close(mode: .output).assumeIsolated().whenFailure { _ in
      self.context?.close(promise: nil)
    }
  }

  // MARK: Timeouts and closing

  func checkTimeouts() {
    if context != nil, isReserved { checkReserveTimeouts() }
    if context != nil, wireProtocol != .http2 { checkHTTP1Timeouts(at: server.tick) }
    if context != nil { scheduleTimeoutCheck() }
  }

  /// A connection between requests needs no check until it can have been idle for too long. Leaving
  /// that state calls `checkTimeoutsAtNextTick`. HTTP/2 has timeouts of its own.
  func scheduleTimeoutCheck() {
    var due = server.tick + 1
    if !isReserved {
      if wireProtocol == .http2 { return server.timeouts.move(self, to: nil) }
      if case .idle = inputState, case .writable = backpressure {
        due = max(due, (exchanges.isEmpty ? stateStartTick : server.tick) + server.limits.idleTicks)
      }
    }
    server.timeouts.move(self, to: due)
  }

  func checkTimeoutsAtNextTick() {
    guard let nextCheckTick, nextCheckTick > server.tick + 1 else { return }
    server.timeouts.move(self, to: server.tick + 1)
  }

  private func checkHTTP1Timeouts(at tick: UInt64) {
    let limits = server.limits
    let age = tick - stateStartTick
    if hasStalled(at: tick) { return abort() }
    switch inputState {
    case .idle:
      if exchanges.isEmpty, age >= limits.idleTicks { context?.close(promise: nil) }
    case .head:
      if age >= limits.headTicks { rejectSlow("the request header") }
    case .body:
      if age >= limits.bodyTicks, !isPaused { rejectSlow("the request body") }
    case .discarding:
      if age >= limits.bodyTicks { abort() }
    case .ended:
      // Allow `stalledTicks` for sending the final responses, and then the shorter `lingerTicks`
      // for the client to close its side.
      switch (outputState, backpressure) {
      case (.closing, .writable): if age >= limits.stalledTicks { abort() }
      case (.closed, .writable): if age >= limits.lingerTicks { abort() }
      case (.open, _), (_, .lagging): break
      }
    }
  }

  /// Returns whether the client reads responses more slowly than the minimum supported rate.
  private func hasStalled(at tick: UInt64) -> Bool {
    guard case .lagging(let since, let before) = backpressure else { return false }
    let consumed = sentBytes - channelBufferedBytes
    if consumed - before >= server.limits.minProgressBytes {
      backpressure = .lagging(since: tick, consumedBytes: consumed)
      return false
    }
    return tick - since >= server.limits.stalledTicks
  }

  private func rejectSlow(_ part: String) {
    server.metrics.slowConnectionsClosed += 1
    rejectAndClose(.slow(part))
  }

  /// Resets the connection of a client that exceeded a limit.
  private func abort() {
    server.metrics.slowConnectionsClosed += 1
    reset()
  }

  /// Closes the connection abortively, so that the client notices at once.
  func reset() {
    TCPSocket(context?.channel)?.resetOnClose()
    closeSocket()
  }

  /// Closes below the TLS handler, which would wait for the client's close_notify.
  func closeSocket() {
    let tls = try? context?.pipeline.syncOperations.context(name: Self.tlsHandlerName)
    (tls ?? context)?.close(promise: nil)
  }
}
