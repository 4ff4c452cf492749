internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import NIOCore

extension ClientConnection {
  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    server.gauges.receivedBytes += UInt64(bytes.readableBytes)
    if language == .http2 { return context.fireChannelRead(wrapInboundOut(bytes)) }
    if case .idle = intake { begin(.head) }
    if unread.readableBytes > 0 {
      unread.writeBuffer(&bytes)
      swap(&unread, &bytes)
      unread = ByteBuffer()
    }
    if language == .unknown, hear(bytes) {
      return context.fireChannelRead(wrapInboundOut(bytes))
    }
    work(on: &bytes)
  }

  /// Takes the requests in `bytes`, and keeps what is not whole.
  func work(on bytes: inout ByteBuffer) {
    decode(&bytes)
    guard bytes.readableBytes > 0, self.context != nil else { return }
    if case .ended = intake { return }
    // Copied, so that a few bytes do not keep the whole read buffer in memory.
    unread = ByteBuffer(bytes: bytes.readableBytesView)
    if case .idle = intake { begin(.head) }
  }

  /// Finds out what the client speaks.
  /// - Returns: whether others answer it.
  private func hear(_ bytes: ByteBuffer) -> Bool {
    guard bytes.readableBytes >= 3 else { return false }
    language = .http1
    if let refusal = refusalOfEncryption(bytes) {
      refuseRest(refusal)
      return false
    }
    // No method of HTTP/1.1 begins so (RFC 9113, section 3.4).
    guard bytes.readableBytesView.starts(with: "PRI".utf8), let serve = server.serveHTTP2,
      let context
    else { return false }
    do {
      try serve(context.channel, certificate)
      language = .http2
      return true
    } catch {
      return false
    }
  }

  /// What is wrong with the way in which the client encrypts its connection, or does not.
  private func refusalOfEncryption(_ bytes: ByteBuffer) -> Refusal? {
    // A record of TLS begins so (RFC 8446, section 5.1), and no request of HTTP.
    if bytes.readableBytesView.first == EncryptionDetector.firstByte {
      return Refusal(.badRequest("this port speaks plain HTTP, not TLS: use http://"))
    }
    guard let security = server.security else { return nil }
    if !isEncrypted {
      guard !security.servesPlain else { return nil }
      return Refusal(.badRequest("this port speaks TLS, not plain HTTP: use https://"))
    }
    // Requests of HTTP/1 are checked one by one, because a joining machine has no certificate.
    return bytes.readableBytesView.starts(with: "PRI".utf8) ? missingCertificate : nil
  }

  var missingCertificate: Refusal? {
    guard server.security?.needsName == true, callerName == nil else { return nil }
    let message =
      """
      this node requires a client certificate issued to a user (tls.ask); pass one with --cert \
      and --key
      """
    return Refusal(.badRequest(message), status: 403)
  }

  private func decode(_ bytes: inout ByteBuffer) {
    do throws(FramingFault) {
      while true {
        if case .ended = intake { return }
        if isAuthenticating { return }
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
        refuseRest(Refusal(.badRequest("malformed HTTP/1.1 request: \(rule)")))
      case .overflow:
        refuseRest(
          Refusal(
            .exceeds("header_field_bytes, header_bytes or header_count", overflow), status: 431))
      case .coding:
        refuseRest(
          Refusal(.badRequest("Transfer-Encoding must be chunked, and given once"), status: 501))
      }
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let event = event as? ChannelEvent, event == .inputClosed { inputClosed() }
    context.fireUserInboundEventTriggered(event)
  }

  /// The client will send nothing more; it may still want its answers.
  private func inputClosed() {
    guard output != .closed, language != .http2 else {
      context?.close(promise: nil)
      return
    }
    switch intake {
    case .head, .body, .discarding:
      refuseRest(Refusal(.badRequest("the request is truncated")))
    case .idle, .ended:
      if exchanges.isEmpty { closeWhenSent() } else { newest.delivery.persistence = .close }
    }
    begin(.ended(.byClient))
    endIfUnheard()
  }

  private var overflow: Int { server.limits.headerBytes }

  private func receive(_ head: RequestHead) {
    switch intake {
    case .ended: return
    case .idle, .head: break
    case .body, .discarding: preconditionFailure("a head came inside a body")
    }
    refuseNow()
    var exchange = Exchange(
      state: .receiving(owesContinue: false),
      delivery: .init(
        isHead: head.method == .head, isOld: head.version == .old,
        persistence: persistence(after: head)))
    do throws(Refusal) {
      var fields = head.fields
      try fields.check(head.version)
      let target = try Refusal.of { () throws(ClientError) in try RequestTarget(head.target) }
      if listener.holdsNames {
        try server.names.check(target.authority ?? fields.host, fields.origin)
      } else if server.services.requiresAuthentication {
        try HostNames.checkOrigin(target.authority ?? fields.host, fields.origin)
      }
      if head.method == .options {
        if let missingCertificate { throw missingCertificate }
        exchange.state = .answered(try options(target))
        exchanges.append(exchange)
        begin(.discarding(0))
        settle()
        return
      }
      let request = try Request(head.method, target, fields, server.limits)
      if let missingCertificate, request.route !== JoinRoutes.join { throw missingCertificate }
      exchange.state = .receiving(owesContinue: fields.expectsContinue)
      exchanges.append(exchange)
      begin(.body(request, ByteBuffer()))
      if fields.expectsContinue { settle() }
    } catch {
      exchange.state = .answered(.refusal(error))
      exchanges.append(exchange)
      begin(.discarding(0))
      if error.status == 413 || error.status == 417 || head.fields.hasExpectation {
        endInput()
      }
      settle()
    }
  }

  private func options(_ target: RequestTarget) throws(Refusal) -> Exchange.Answer {
    guard let allow = Routes.allowed(at: target.path) else {
      throw Refusal(.noSuchRoute(Routes.meant(by: target.path)))
    }
    return .allow(allow)
  }

  private func persistence(after head: RequestHead) -> ResponseHead.Persistence {
    guard head.isKeepAlive, !server.isDraining else { return .close }
    return head.version == .current ? .keepAlive : .keepAliveSpoken
  }

  private func receive(_ part: ByteBuffer) {
    switch intake {
    case .ended: return
    case .idle, .head: preconditionFailure("a body came without its head")
    case .discarding(let bytes):
      let total = bytes + part.readableBytes
      intake = .discarding(total)
      if total > server.limits.bodyBytes { endInput() }
    case .body(let request, var body):
      intake = .discarding(0)
      do throws(Refusal) {
        try request.bound(body.readableBytes + part.readableBytes, server.limits)
        guard server.gauges.heldBytes + part.readableBytes <= server.limits.inFlightBytes else {
          throw Refusal(.overloaded("too much request data is in flight; try again later"))
        }
        if body.readableBytes == 0 {
          body = part
        } else {
          if let length = request.fields.contentLength { body.reserveCapacity(length) }
          body.writeImmutableBuffer(part)
        }
        newest.state = .receiving(owesContinue: false)
        newest.heldBytes += part.readableBytes
        server.gauges.heldBytes += part.readableBytes
        intake = .body(request, body)
      } catch {
        refuseNewest(error)
        // The rest of a body that was too long is not worth waiting for.
        if error.status == 413 { endInput() }
        settle()
      }
    }
  }

  private func receiveEnd() {
    switch intake {
    case .ended: return
    case .idle, .head: preconditionFailure("a request ended without its head")
    case .discarding: finishRequest()
    case .body(let request, let body):
      finishRequest()
      perform(request, body)
    }
  }

  /// The request has been received in full. One that asked to close is the last that is looked at.
  private func finishRequest() {
    if let last = exchanges.last, last.delivery.persistence == .close {
      begin(.ended(.whole))
    } else if isClosing {
      begin(.ended(.whole))
    } else {
      begin(.idle)
    }
  }

  private func perform(_ request: Request, _ body: ByteBuffer) {
    guard server.gauges.inFlight < server.limits.inFlight || !request.route.asksNode else {
      return turnAway()
    }
    if body.readableBytes > 0 { request.body = [UInt8](body.readableBytesView)[...] }
    if certificate == .rootCertificate, request.fields.credential == nil,
      Routes.openToRootCertificate.contains(where: { $0 === request.route })
    {
      request.credential = .rootCertificate
      carryOut(request)
    } else if server.services.requiresAuthentication || request.fields.credential != nil {
      authenticate(request)
    } else {
      // A rewound node accepts root's certificate whether or not authentication is enabled.
      if request.route.access == .root { request.credential = certificate }
      carryOut(request)
    }
  }

  func carryOut(_ request: Request) {
    do throws(ClientError) {
      switch request.route.handler {
      case .asks(let question):
        let question = try question(request, server.limits)
        try request.checkReservations(for: question)
        switch question {
        case .ask(let asked, let form): try ask(asked, form, for: request)
        case .write(let operation, let form):
          try ask(server.services.encode(operation, request.writeOptions), form, for: request)
        case .wait(let asked, let form):
          stream(try WatchResponse(asked, .once(form), for: request, on: server))
        case .follow(let asked, let form):
          stream(try WatchResponse(asked, .lines(form), for: request, on: server))
        case .run(let source): stream(source(server))
        }
      case .answers(let answer):
        try request.checkReservations(for: nil)
        // Any timeout is met here, but an invalid one is rejected as on every other route.
        _ = try request.timeout(server.limits)
        newest.state = .answered(
          .own(request) { request, server, response throws(ClientError) in
            if let denial = request.denial(on: server) { throw denial }
            try answer(request, server, &response)
          })
        settle()
      case .downloads(let wish):
        let wish = try wish(request)
        server.services.audit?.record(
          AuditEvent(user: request.caller?.name, action: "download a snapshot", outcome: "started"))
        stream(SnapshotDownload(wish, for: request, from: server))
      }
    } catch {
      refuseNewest(Refusal(error))
      settle()
    }
  }

  private func ask(
    _ asked: ClientRequest, _ form: ReplyForm, for request: Request
  ) throws(ClientError) {
    let timeout = try request.timeout(server.limits) ?? server.limits.defaultTimeout
    newest.state = .waiting(form, since: .now())
    server.gauges.inFlight += 1
    server.services.submit(
      asked, as: request.caller, timeout: timeout, minIndex: request.fields.minIndex, to: self,
      tag: firstTag + UInt64(exchanges.count - 1))
  }

  private func stream(_ source: any AnswerSource) {
    newest.state = .answered(.stream(source))
    settle()
  }

  // Before its body is looked at: a refusal must be cheap, and there are many.
  private func turnAway() {
    let refusal = Refusal(
      .overloaded("\(server.limits.inFlight) requests are in flight; try again later"))
    refuseNewest(refusal)
    // No other answer of this connection may wait for it: see `receive`.
    if exchanges.count == 1, !server.mayRefuse(self) {
      newest.state = .refused(refusal)
    } else {
      settle()
    }
  }

  /// The refusal that waits, if it still does, has waited long enough.
  func refuseNow() {
    guard case .refused(let refusal)? = exchanges.first?.state else { return }
    exchanges[exchanges.startIndex].state = .answered(.refusal(refusal))
    settle()
  }

  func refuseNewest(_ refusal: Refusal) {
    server.gauges.heldBytes -= newest.heldBytes
    newest.heldBytes = 0
    newest.state = .answered(.refusal(refusal))
  }

  /// The stream cannot be read any further.
  func refuseRest(_ refusal: Refusal) {
    if case .ended = intake { return }
    if let last = exchanges.last, case .receiving = last.state {
      refuseNewest(refusal)
    } else if case .discarding = intake {
      // It was answered already, and may have gone.
    } else if !isClosing {
      exchanges.append(
        Exchange(state: .answered(.refusal(refusal)), delivery: .init(persistence: .close)))
    }
    endInput()
    settle()
  }

  /// Ignores all further input, and closes after the newest exchange's answer, in two steps.
  private func endInput() {
    begin(.ended(.torn))
    if exchanges.isEmpty {
      output = .closing
      mark()
    } else {
      newest.delivery.persistence = .close
    }
  }

  func begin(_ intake: Intake) {
    self.intake = intake
    since = server.tick
  }
}
