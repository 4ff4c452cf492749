internal import BinaryCodec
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
      return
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
    guard bytes.readableBytes > 0, self.context != nil else { return }
    if case .ended = inputState { return }
    // Input can pause after every request, so copying it each time would take quadratic time.
    guard !isPaused else { return swap(&unread, &bytes) }
    // Copy the unparsed remainder, because a slice would keep the whole read buffer in memory.
    unread = ByteBuffer(bytes: bytes.readableBytesView)
    if case .idle = inputState { setInputState(.head) }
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
    guard let serve = leaveReserve() ? server.serveHTTP2 : server.serveHTTP2Probes else {
      if isReserved { rejectAndClose(.connectionLimit) }
      return false
    }
    do {
      http2 = try serve(context.channel, certificate)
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
    guard let security = server.security else { return nil }
    if !isEncrypted {
      guard !security.allowsPlaintext else { return nil }
      return HTTPRejection(.badRequest("this port speaks TLS, not plain HTTP: use https://"))
    }
    // Require a client certificate here only for HTTP/2. HTTP/1 checks it per request, because a
    // joining node calls the join route before it has a certificate.
    return bytes.readableBytesView.starts(with: "PRI".utf8) ? missingCertificate : nil
  }

  var missingCertificate: HTTPRejection? {
    guard server.security?.requiresClientCertificate == true, callerName == nil else { return nil }
    let message =
      """
      this node requires a client certificate issued to a user (tls.ask); pass one with --cert \
      and --key
      """
    return HTTPRejection(.badRequest(message), status: 403)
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
        rejectAndClose(
          HTTPRejection(
            .exceeds("header_field_bytes, header_bytes or header_count", headerLimit), status: 431))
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

  private var headerLimit: Int { server.limits.headerBytes }

  private func receive(_ head: RequestHead) {
    sendDelayedRejection()
    switch inputState {
    case .ended: return
    case .idle, .head: break
    case .body, .discarding: preconditionFailure("a head came inside a body")
    }
    var exchange = HTTPExchange(
      state: .receiving(needsContinue: false),
      delivery: .init(
        isHead: head.method == .head, isHTTP10: head.version == .http10,
        persistence: persistence(after: head)))
    do throws(HTTPRejection) {
      var fields = head.fields
      try fields.validate(head.version)
      let target = try HTTPRejection.wrapping { () throws(ClientError) in
        try RequestTarget(head.target)
      }
      if listener.validatesHost {
        try server.names.check(target.authority ?? fields.host, fields.origin)
      } else if server.services.requiresAuthentication {
        try AllowedHosts.checkOrigin(target.authority ?? fields.host, fields.origin)
      }
      if head.method == .options {
        if let missingCertificate { throw missingCertificate }
        exchange.state = .responseReady(try options(target))
        exchanges.append(exchange)
        setInputState(.discarding(0))
        writeReadyResponses()
        return
      }
      let request = try Request(head.method, target, fields, server.limits)
      if isReserved { try checkReserve(for: request.route) }
      request.isAtVirtualAddress = listener.isVirtual
      if let missingCertificate, request.route !== JoinRoutes.join { throw missingCertificate }
      exchange.state = .receiving(needsContinue: fields.expectsContinue)
      exchanges.append(exchange)
      setInputState(.body(request, ByteBuffer()))
      // The wait behind a watch is unbounded, so the body must not occupy the shared budget.
      if fields.isChunked || fields.contentLength ?? 0 > 0, !mayStart(request) {
        heldRequest = (request, nil)
      }
      if fields.expectsContinue { writeReadyResponses() }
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

  private func options(_ target: RequestTarget) throws(HTTPRejection) -> HTTPExchange.Response {
    guard let allow = Routes.allowedMethods(at: target.path) else {
      throw HTTPRejection(.noSuchRoute(Routes.suggestedPath(for: target.path)))
    }
    return .allow(allow)
  }

  private func persistence(after head: RequestHead) -> ResponseHead.KeepAliveMode {
    guard head.isKeepAlive, listener.phase != .draining, !isReserveExpiring else { return .close }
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
      inputState = .discarding(0)
      do throws(HTTPRejection) {
        try request.checkBodyLength(body.readableBytes + part.readableBytes, server.limits)
        guard server.group.canBuffer(part.readableBytes) else {
          throw HTTPRejection(.overloaded("too much request data is in flight; try again later"))
        }
        if body.readableBytes == 0 {
          body = part
        } else {
          if let length = request.fields.contentLength { body.reserveCapacity(length) }
          body.writeImmutableBuffer(part)
        }
        newestExchange.state = .receiving(needsContinue: false)
        newestExchange.bufferedBytes += part.readableBytes
        server.metrics.bufferedBytes += part.readableBytes
        inputState = .body(request, body)
      } catch {
        rejectNewest(error)
        // Do not wait for the rest of an oversized body.
        if error.status == 413 { endInput() }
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
    guard !server.group.isAtInFlightLimit || !request.route.submitsToNode else {
      return shedLoad()
    }
    if body.readableBytes > 0 { request.body = [UInt8](body.readableBytesView)[...] }
    if certificate == .rootCertificate, request.fields.credential == nil,
      Routes.openToRootCertificate.contains(where: { $0 === request.route })
    {
      (request.credential, request.caller) = (.rootCertificate, .user(AuthChange.root, password: 0))
      dispatch(request)
    } else if server.services.requiresAuthentication || request.fields.credential != nil {
      authenticate(request)
    } else {
      // Record the client certificate even though authentication appears to be disabled. While the
      // node replays its log, `Request.denial(on:)` requires the root user's certificate for
      // root-only routes.
      if request.route.access == .root { request.credential = certificate }
      dispatch(request)
    }
  }

  func dispatch(_ request: Request) {
    guard !permit.isRevoked else { return reset() }
    do throws(ClientError) {
      switch request.route.handler {
      case .node(let makeQuery):
        let makeQuery = try makeQuery(request, server.limits)
        try request.validateHeaderOptions(for: makeQuery)
        switch makeQuery {
        case .submit(let clientRequest, let renderer):
          try submit(clientRequest, renderer, for: request)
        case .write(let operation, let renderer):
          try submit(
            server.services.encode(operation, request.writeOptions), renderer, for: request)
        case .longPoll(let clientRequest, let renderer):
          stream(try WatchResponseSource(clientRequest, .once(renderer), for: request, on: server))
        case .watch(let clientRequest, let renderer):
          stream(try WatchResponseSource(clientRequest, .lines(renderer), for: request, on: server))
        case .run(let source): stream(source(server))
        }
      case .local(let render):
        try request.validateHeaderOptions(for: nil)
        // Routes served from local state respond immediately, so they do not use `timeout_ms`.
        // Validate the parameter anyway, for consistency with the other routes.
        _ = try request.timeout(server.limits)
        newestExchange.state = .responseReady(
          .local(request) { request, server, response throws(ClientError) in
            if let denial = request.denial(on: server) { throw denial }
            try render(request, server, &response)
          })
        writeReadyResponses()
      case .download(let chunkRequest):
        let chunkRequest = try chunkRequest(request)
        server.services.audit?.record(
          AuditEvent(user: request.caller?.name, action: "download a snapshot", outcome: "started"))
        stream(SnapshotDownload(chunkRequest, for: request, from: server))
      }
    } catch {
      rejectNewest(HTTPRejection(error))
      writeReadyResponses()
    }
  }

  private func submit(
    _ clientRequest: ClientRequest, _ renderer: ReplyRenderer, for request: Request
  ) throws(ClientError) {
    let timeout = try request.timeout(server.limits) ?? server.limits.defaultTimeout
    newestExchange.state = .waiting(renderer, since: .now())
    server.metrics.inFlight += 1
    server.services.submit(
      clientRequest, as: request.caller, timeout: timeout, minIndex: request.fields.minIndex,
      pipeline: running == .orderedWrite ? pipeline : nil, to: self,
      tag: firstTag + UInt64(exchanges.count - 1))
  }

  private func stream(_ source: any StreamingResponseSource) {
    newestExchange.state = .responseReady(.stream(source))
    writeReadyResponses()
  }

  // Rejects the request before its body is parsed, because rejections must be cheap under overload.
  private func shedLoad() {
    let rejection = HTTPRejection(
      .overloaded("\(server.limits.inFlight) requests are in flight; try again later"))
    rejectNewest(rejection)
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
    server.metrics.bufferedBytes -= newestExchange.bufferedBytes
    newestExchange.bufferedBytes = 0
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
        HTTPExchange(
          state: .responseReady(.rejection(rejection)), delivery: .init(persistence: .close)))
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
