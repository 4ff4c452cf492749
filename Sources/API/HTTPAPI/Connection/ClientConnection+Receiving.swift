internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import LoopEnvironment
internal import NIOCore

extension ClientConnection {
  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isSending else { return }
    guard !permit.isRevoked else { return reset() }
    var bytes = unwrapInboundIn(data)
    server.metrics.receivedBytes += UInt64(bytes.readableBytes)
    if wireProtocol == .http2 { return context.fireChannelRead(wrapInboundOut(bytes)) }
    if isPaused {
      unread.writeBuffer(&bytes)
      return chargeUnparsedInput()
    }
    if case .idle = inputState { setInputState(.head) }
    if unread.readableBytes > 0 {
      unread.writeBuffer(&bytes)
      swap(&unread, &bytes)
      unread = ByteBuffer()
    }
    if wireProtocol == .unknown, detectProtocol(bytes) {
      return context.fireChannelRead(wrapInboundOut(bytes))
    }
    processInput(from: &bytes)
  }

  /// Processes the requests in `bytes` and saves any incomplete remainder.
  func processInput(from bytes: inout ByteBuffer) {
    decode(&bytes)
    defer { chargeUnparsedInput() }
    guard bytes.readableBytes > 0, self.context != nil else { return }
    if case .ended = inputState { return }
    // Input can pause after every request, so copying it each time would take quadratic time.
    guard !isPaused else { return swap(&unread, &bytes) }
    // Copy the unparsed remainder, because a slice would keep the whole read buffer in memory.
    unread = ByteBuffer(bytes: bytes.readableBytesView)
    if case .idle = inputState { setInputState(.head) }
  }

  private func chargeUnparsedInput() {
    var size = unread.readableBytes + decoder.headerBytes
    if size <= server.limits.smallBodyBytes || context == nil { size = 0 }
    guard size != unparsed.amount else { return }
    unparsed.transfer(to: client.account)
    // Reset instead of sending 429: the input may hold pipelined writes that follow applied ones.
    guard size < unparsed.amount || unparsed.admits(size - unparsed.amount) else {
      client.recordRejection(of: "input", for: client.account, reason: "too much is buffered")
      return reset()
    }
    unparsed.amount = size
  }

  /// Detects the protocol from the connection's first bytes.
  /// - Returns: Whether the connection was handed over to the HTTP/2 handlers.
  private func detectProtocol(_ bytes: ByteBuffer) -> Bool {
    guard bytes.readableBytes >= 3 else { return false }
    wireProtocol = .http1
    if let rejection = tlsRejection(bytes) {
      rejectAndClose(rejection)
      return false
    }
    // The HTTP/2 connection preface starts with "PRI" (RFC 9113, section 3.4). No HTTP/1.1 method
    // starts with those bytes.
    guard bytes.readableBytesView.starts(with: "PRI".utf8), let context else { return false }
    guard let serve = server.serveHTTP2 else { return false }
    client.certificate = certificate
    client.denial = rejectionReason.map(ClientError.forbidden) ?? missingCertificate?.error
    do {
      http2 = try serve(context.channel, client, self)
      wireProtocol = .http2
      return true
    } catch {
      return false
    }
  }

  /// Returns a rejection if the client's use of TLS does not match the server's configuration.
  private func tlsRejection(_ bytes: ByteBuffer) -> HTTPRejection? {
    // This byte starts a TLS handshake record (RFC 8446, section 5.1) and never an HTTP request.
    if bytes.readableBytesView.first == TLSDetector.handshakeRecordType {
      return HTTPRejection(.badRequest("this port speaks plain HTTP, not TLS: use http://"))
    }
    guard server.security?.allowsPlaintext == false, !isEncrypted else { return nil }
    return HTTPRejection(
      .badRequest("this port speaks TLS, not plain HTTP: use https://", cause: .tlsRequired))
  }

  private func decode(_ bytes: inout ByteBuffer) {
    do throws(FramingError) {
      while true {
        if case .ended = inputState { return }
        if isPaused { return }
        switch try decoder.next(&bytes) {
        case .head(let head): receive(head)
        case .part(let part): receive(part)
        case .end: receiveEnd()
        case nil: return
        }
      }
    } catch {
      switch error {
      case .malformed(let rule):
        rejectAndClose(HTTPRejection(.badRequest("malformed HTTP/1.1 request: \(rule)")))
      case .headTooLarge:
        rejectAndClose(.headTooLarge(server.limits))
      case .unsupportedTransferCoding:
        rejectAndClose(
          HTTPRejection(
            .badRequest("Transfer-Encoding must be chunked, and given once"), status: 501))
      }
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard event as? ChannelEvent == .inputClosed else {
      return context.fireUserInboundEventTriggered(event)
    }
    guard !isSending else { return }
    // Thousands of clients may disconnect at once.
    server.closes.submit {
      if self.context != nil { self.inputClosed() }
      self.context?.fireUserInboundEventTriggered(event)
    }
  }

  /// Handles a half-close by the client, which may still be waiting for responses.
  func inputClosed() {
    isInputClosed = true
    guard outputState != .closed, wireProtocol != .http2 else {
      context?.close(promise: nil)
      return
    }
    // The requests before the half-close come first, and `resumeDecoding` then repeats this call.
    guard !isPaused else { return endStreamIfAbandoned() }
    switch inputState {
    case .head, .body, .discarding:
      rejectAndClose(HTTPRejection(.badRequest("the request is truncated")))
    case .idle, .ended:
      if exchanges.isEmpty { closeWhenSent() } else { newestExchange.delivery.persistence = .close }
    }
    setInputState(.ended(.byClient))
    endStreamIfAbandoned()
  }

  private func receive(_ head: RequestHead) {
    sendDelayedRejection()
    switch inputState {
    case .ended: return
    case .idle, .head: break
    case .body, .discarding: preconditionFailure("a head came inside a body")
    }
    var exchange = makeExchange(
      .receiving(needsContinue: false),
      .init(
        isHead: head.method == .head, isHTTP10: head.version == .http10,
        persistence: persistence(after: head)))
    do throws(HTTPRejection) {
      let request: Request
      switch try route(head) {
      case .request(let routed): request = routed
      case .allow(let methods):
        exchange.state = .responseReady(.allow(methods))
        exchanges.append(exchange)
        setInputState(.discarding(0))
        return writeReadyResponses()
      }
      exchange.route = request.route
      exchange.state = .receiving(needsContinue: request.fields.expectsContinue)
      exchanges.append(exchange)
      setInputState(.body(request, ByteBuffer()))
      // Leave the body unread while the request waits: behind a watch, it could hold memory
      // forever.
      if head.fields.isChunked || head.fields.contentLength ?? 0 > 0, !mayStart(request) {
        heldRequest = (request, nil)
      }
      if request.fields.expectsContinue { writeReadyResponses() }
    } catch {
      exchange.state = .responseReady(.rejection(error))
      exchanges.append(exchange)
      setInputState(.discarding(0))
      if error.status == 413 || error.status == 417 || head.fields.hasExpectation || isReserved {
        endInput()
      }
      writeReadyResponses()
    }
  }

  private func persistence(after head: RequestHead) -> ResponseHead.KeepAliveMode {
    guard head.isKeepAlive, listener.phase != .draining, !mustCloseReservedConnection else {
      return .close
    }
    return head.version == .http11 ? .keepAlive : .explicitKeepAlive
  }

  private func receive(_ part: ByteBuffer) {
    switch inputState {
    case .ended: return
    case .idle, .head: preconditionFailure("a body came without its head")
    case .discarding(let bytes):
      let total = bytes + part.readableBytes
      inputState = .discarding(total)
      if total > server.limits.bodyBytes { endInput() }
    case .body(let request, var body):
      if let role = roleRequiredToBuffer(body.readableBytes + part.readableBytes, of: request) {
        return authenticate(request, as: role) { self.receive(part) }
      }
      inputState = .discarding(0)
      do throws(HTTPRejection) {
        try buffer(part, in: &body, of: request, &newestExchange.buffered)
        newestExchange.state = .receiving(needsContinue: false)
        inputState = .body(request, body)
      } catch {
        rejectNewest(error)
        // Do not wait for the rest of an oversized body.
        if error.status == 413 || isReserved { endInput() }
        writeReadyResponses()
      }
    }
  }

  private func receiveEnd() {
    switch inputState {
    case .ended: return
    case .idle, .head: preconditionFailure("a request ended without its head")
    case .discarding: finishRequest()
    case .body(let request, let body):
      finishRequest()
      if mayStart(request) {
        perform(request, body)
      } else {
        heldRequest = (request, body)
      }
    }
  }

  /// Marks the request as fully received. Input after a request with `Connection: close` is
  /// ignored.
  private func finishRequest() {
    if let last = exchanges.last, last.delivery.persistence == .close {
      setInputState(.ended(.afterRequest))
    } else if isClosing {
      setInputState(.ended(.afterRequest))
    } else {
      setInputState(.idle)
    }
  }

  func perform(_ request: Request, _ body: ByteBuffer) {
    running = request.route.concurrency
    let role = roleRequiredToPerform(request)
    let isDelayed =
      body.readableBytes > 0 && server.largeMessages.delays(bodyBytes: body.readableBytes)
    guard role != nil || isDelayed else { return dispatch(request, body) }
    authenticate(request, as: role, isDelayed: isDelayed) { self.dispatch(request, body) }
  }

  private func dispatch(_ request: Request, _ body: ByteBuffer) {
    guard !permit.isRevoked else { return reset() }
    newestExchange.buffered.transfer(to: request.account)
    if let rejection = overload(for: request) { return shedLoad(rejection) }
    switch runHandler(for: request, body) {
    case .call(let call, let renderer, let timeout):
      newestExchange.state = .waiting(renderer, since: .now())
      server.group.inFlight.add(1, for: request.account)
      server.services.submit(
        call, as: request.caller, from: request.client.address, timeout: timeout,
        minIndex: request.fields.minIndex,
        pipeline: running == .orderedWrite ? pipeline : nil, to: self,
        tag: firstTag + UInt64(exchanges.count - 1))
    case .respond(let response):
      if case .rejection = response { newestExchange.buffered.amount = 0 }
      newestExchange.state = .responseReady(response)
      writeReadyResponses()
    }
  }

  // Rejects the request before its body is parsed, because rejections must be cheap under overload.
  private func shedLoad(_ rejection: HTTPRejection) {
    rejectNewest(rejection)
    guard !isReserved else {
      endInput()
      return writeReadyResponses()
    }
    // Delay the rejection only if no other response on this connection would have to wait for it.
    if exchanges.count == 1, !server.mayReject(self) {
      newestExchange.state = .rejectionDelayed(rejection)
    } else {
      writeReadyResponses()
    }
  }

  /// Sends the connection's delayed overload rejection, if one is still pending.
  func sendDelayedRejection() {
    guard case .rejectionDelayed(let rejection)? = exchanges.first?.state else { return }
    exchanges[exchanges.startIndex].state = .responseReady(.rejection(rejection))
    writeReadyResponses()
  }

  func rejectNewest(_ rejection: HTTPRejection) {
    newestExchange.buffered.amount = 0
    newestExchange.state = .responseReady(.rejection(rejection))
  }

  /// Sends a final rejection and closes the connection, because its input cannot be parsed any
  /// further.
  func rejectAndClose(_ rejection: HTTPRejection) {
    if case .ended = inputState { return }
    if let last = exchanges.last, case .receiving = last.state {
      rejectNewest(rejection)
    } else if case .discarding = inputState {
      // Send no second rejection: the request whose body is being discarded already has a response.
    } else if !isClosing {
      exchanges.append(
        makeExchange(.responseReady(.rejection(rejection)), .init(persistence: .close)))
    }
    endInput()
    writeReadyResponses()
  }

  /// Ignores all further input. After the response to the last request is sent, the connection is
  /// half-closed and then closed.
  private func endInput() {
    setInputState(.ended(.midRequest))
    if exchanges.isEmpty {
      outputState = .closing
      scheduleFlush()
    } else {
      newestExchange.delivery.persistence = .close
    }
  }

  func setInputState(_ inputState: ConnectionInputState) {
    self.inputState = inputState
    stateStartTick = server.tick
    checkTimeoutsAtNextTick()
  }
}
