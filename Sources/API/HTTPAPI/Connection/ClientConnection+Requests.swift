internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import NIOCore
internal import RaftTypes

/// The steps of a request that HTTP/1 and HTTP/2 share, in the order in which they are taken.
extension ClientConnection {
  enum Routing {
    case request(Request)
    /// The response to OPTIONS.
    case allow(String)
  }

  enum Work {
    /// One call to the node.
    case call(ClientRequest, ReplyRenderer, timeout: TimeSpan)
    case respond(HTTPExchange.Response)
  }

  func route(_ head: RequestHead) throws(HTTPRejection) -> Routing {
    if let rejectionReason { throw HTTPRejection(.forbidden(rejectionReason)) }
    var fields = head.fields
    try fields.validate(head.version)
    let target = try HTTPRejection.wrapping { () throws(ClientError) in
      try RequestTarget(head.target)
    }
    let host = target.authority ?? fields.host
    if case .text? = host, validatesHostName(fields.browser) { try server.names.check(host) }
    if !fields.browser.isEmpty {
      try AllowedHosts.checkOrigin(host, fields.origin, fields.browser, head.method)
    }
    if head.method == .options {
      if let missingCertificate { throw missingCertificate }
      guard let allow = Routes.allowedMethods(at: target.path) else {
        throw HTTPRejection(.noSuchRoute(Routes.suggestedPath(for: target.path)))
      }
      return .allow(allow)
    }
    let request = try Request(head.method, target, fields, server.limits, from: client)
    request.isAtVirtualAddress = listener.isVirtual
    // A joining node calls its route before it has a certificate.
    if let missingCertificate, request.route !== JoinRoutes.join { throw missingCertificate }
    return .request(request)
  }

  /// Whether to check the Host header, against DNS rebinding. TLS or authentication defeats that
  /// attack. Without them, only browsers and loopback clients are checked, unless the listener
  /// always validates.
  private func validatesHostName(_ browser: BrowserHints) -> Bool {
    listener.validatesHost
      || !isEncrypted && !server.services.requiresAuthentication
        && (browser.indicatesBrowser || isAtLoopback)
  }

  var missingCertificate: HTTPRejection? {
    guard server.security?.requiresClientCertificate == true, certificate == nil else { return nil }
    let message =
      """
      this node requires a client certificate issued to a user (tls.ask); pass one with --cert \
      and --key
      """
    return HTTPRejection(.badRequest(message, cause: .tlsRejected), status: 403)
  }

  /// Returns the role to check before the body grows to `size`, once it is no longer small.
  func roleRequiredToBuffer(_ size: Int, of request: Request) -> RequiredRole? {
    guard size > server.limits.smallBodyBytes, !request.isBodyAuthorized,
      server.services.requiresAuthentication, request.actualRole != .anonymous
    else { return nil }
    request.isBodyAuthorized = true
    return request.actualRole
  }

  /// Appends a part of the body, if the limits allow it.
  func buffer(
    _ part: ByteBuffer, in body: inout ByteBuffer, of request: Request, _ charge: inout BudgetCharge
  ) throws(HTTPRejection) {
    let size = body.readableBytes + part.readableBytes
    try request.checkBodyLength(size, server.limits)
    if size > Limits.anonymousBodyBytes, request.actualRole == .anonymous,
      server.services.requiresAuthentication
    {
      throw HTTPRejection(.exceeds("the body of a login", Limits.anonymousBodyBytes))
    }
    if isReserved, size > server.limits.smallBodyBytes, !mayServeInReserve(request) {
      throw .connectionLimit
    }
    // A small body that is complete cannot stall, and its user is not known yet.
    let isExempt = size == request.fields.contentLength && size <= server.limits.smallBodyBytes
    guard isExempt || charge.admits(part.readableBytes, isUrgent: request.route.isUrgent) else {
      throw HTTPRejection(.overloaded("too much request data is in flight; try again later"))
    }
    if body.readableBytes == 0 {
      body = part
    } else {
      // Reserving the declared length would cost memory that is not charged, with huge pages.
      body.writeImmutableBuffer(part)
    }
    charge.amount += part.readableBytes
  }

  /// Returns the role to check once a request is complete, or nil if it needs no check.
  func roleRequiredToPerform(_ request: Request) -> RequiredRole? {
    if certificate == .rootCertificate, request.fields.credential == nil,
      Routes.openToRootCertificate.contains(where: { $0 === request.route })
    {
      (request.credential, request.caller) = (.rootCertificate, .user(AuthChange.root, password: 0))
      request.account = client.identify(request.caller)
      return nil
    }
    if server.services.requiresAuthentication || request.fields.credential != nil {
      // Above the connection limit, always identify the user: only a known one gets a regular slot.
      return isReserved ? request.actualRole : request.route.access
    }
    // Record the client certificate even though authentication appears to be disabled. While the
    // node replays its log, `Request.denial(on:)` requires the root user's certificate for
    // root-only routes.
    if request.route.access == .root { request.credential = certificate }
    if certificate != nil { server.services.hasIgnoredCredential = true }
    return nil
  }

  /// Sets the request's caller and account.
  /// - Parameters:
  ///   - role: Nil if the request needs no check.
  ///   - isDelayed: Whether it then waits in `LargeMessageQueue`.
  ///   - completion: Receives the response if access is denied.
  func checkCredential(
    of request: Request, as role: RequiredRole?, isDelayed: Bool,
    isStillNeeded: @escaping () -> Bool, _ completion: @escaping (HTTPExchange.Response?) -> Void
  ) {
    let proceed = { [server] in
      guard isDelayed else { return completion(nil) }
      server.largeMessages.submit(for: request.account) { completion(nil) }
    }
    guard let role else { return proceed() }
    request.credential = request.fields.credential ?? certificate
    let start: NIODeadline? = if case .basic = request.credential { .now() } else { nil }
    server.services.authenticate(
      request.credential, from: client.address, as: role, action: request.route.name,
      isStillNeeded: isStillNeeded
    ) { result in
      switch result {
      case .success(let caller):
        request.caller = caller
        if let start {
          request.passwordCheckMilliseconds += UInt64((.now() - start).nanoseconds / 1_000_000)
        }
        if caller != nil { request.account = request.client.identify(caller) }
        proceed()
      case .failure(let error): completion(request.response(denying: error))
      }
    }
  }

  /// Returns the rejection of an authenticated request for which the node has no room.
  func overload(for request: Request) -> HTTPRejection? {
    // The gateway counts its own requests, once it knows their user.
    if request.route !== EtcdRoutes.gateway { request.account.countRequest() }
    server.largeMessages.noteRequest(of: request.account)
    if isReserved, !mayServeInReserve(request) { return .connectionLimit }
    let route = request.route
    guard route.submitsToNode, route !== EtcdRoutes.gateway,
      !server.group.inFlight.admits(1, for: request.account, isUrgent: route.isUrgent)
    else { return nil }
    return HTTPRejection(
      .overloaded("\(server.limits.inFlight) requests are in flight; try again later"))
  }

  /// Runs the route's handler.
  func runHandler(for request: Request, _ body: ByteBuffer) -> Work {
    if body.readableBytes > 0 { request.body = [UInt8](body.readableBytesView)[...] }
    do throws(ClientError) {
      switch request.route.handler {
      case .node(let makeAction):
        let action = try makeAction(request, server.limits)
        try request.validateHeaderOptions(for: action)
        try request.bareDuration?.admit(in: request, on: server)
        if request.hasEmptyPrefixOrStart, server.group.level >= .explicitAllKeysFlag {
          throw .emptyBound
        }
        return try runHandler(for: request, action)
      case .local(let render):
        try request.validateHeaderOptions(for: nil)
        // Routes served from local state respond immediately, so they do not use `timeout_ms`.
        // Validate the parameter anyway, for consistency with the other routes.
        _ = try request.timeout(server.limits)
        return .respond(
          .local(request) { request, server, response throws(ClientError) in
            if let denial = request.denial(on: server) { throw denial }
            try render(request, server, &response)
          })
      case .download(let chunkRequest):
        let chunkRequest = try chunkRequest(request)
        server.services.audit?.record(
          AuditEvent(
            user: request.caller?.name, address: client.address, action: "download a snapshot",
            outcome: "started"))
        return .respond(.stream(SnapshotFileStream(chunkRequest, for: request, from: server)))
      }
    } catch {
      return .respond(.rejection(HTTPRejection(error)))
    }
  }

  private func runHandler(for request: Request, _ action: Route.Action) throws(ClientError) -> Work
  {
    func call(_ call: ClientRequest, _ renderer: ReplyRenderer) throws(ClientError) -> Work {
      .call(
        call, renderer, timeout: try request.timeout(server.limits) ?? server.limits.defaultTimeout)
    }
    switch action {
    case .submit(let clientRequest, let renderer): return try call(clientRequest, renderer)
    case .write(let operation, let renderer):
      return try call(server.services.encode(operation, request.writeOptions), renderer)
    case .longPoll(let wait, let renderer):
      return .respond(
        .stream(try WatchResponseSource(wait, .once(renderer), for: request, on: server)))
    case .watch(let watch, let renderer):
      return .respond(
        .stream(try WatchResponseSource(watch, .lines(renderer), for: request, on: server)))
    case .run(let source): return .respond(.stream(source(server)))
    }
  }

  /// Accounts for the reply to a `Work.call` that was submitted at `start`.
  func recordReply(to exchange: inout HTTPExchange, _ renderer: ReplyRenderer, _ start: NIODeadline)
  {
    let duration = NIODeadline.now() - start
    exchange.buffered.amount = 0
    server.group.inFlight.add(-1, for: exchange.buffered.account)
    server.metrics.recordReply(renderer, after: duration)
    client.recordDuration(duration, of: exchange.action, for: exchange.buffered.account)
  }

  /// Writes a response that is not streamed, in the format of HTTP/1.
  func render(
    _ response: HTTPExchange.Response, of exchange: HTTPExchange, into out: inout ByteBuffer
  ) {
    let delivery = exchange.delivery
    let status: Int
    var isRejected = false
    switch response {
    case .reply(let reply, let renderer):
      status = server.writer.write(reply, as: renderer, delivery, into: &out)
    case .rejection(let rejection):
      isRejected = rejection.error.code == .overloaded
      status = server.writer.write(server.port.header, delivery, into: &out) {
        $0.reject(rejection)
      }
    case .local(let request, let render):
      status = server.writer.write(server.port.header, delivery, into: &out) {
        response throws(ClientError) in try render(request, server, &response)
      }
    case .stream: preconditionFailure("ClientConnection: a stream is not a single response")
    case .allow(let methods):
      status = server.writer.write(server.port.header, delivery, into: &out) { response in
        (response.head.status, response.head.content) = (204, .none)
        response.head.allow = methods
      }
    }
    server.metrics.responses[status] += 1
    guard isRejected || status == 401 || status == 429 || status == 507 else { return }
    client.recordRejection(
      of: exchange.action, for: exchange.buffered.account, reason: "HTTP status \(status)")
  }
}

extension HTTPExchange {
  fileprivate var action: String { route?.name ?? "a request" }
}

extension Request {
  /// The role that the request really needs. The etcd gateway's route does not declare it, because
  /// each gateway call authenticates itself.
  var actualRole: RequiredRole {
    route === EtcdRoutes.gateway && !key.elementsEqual("auth/authenticate".utf8)
      ? .user : route.access
  }

  fileprivate func response(denying error: ClientError) -> HTTPExchange.Response {
    guard route === EtcdRoutes.gateway else { return .rejection(HTTPRejection(error)) }
    return .local(self) { request, server, response throws(ClientError) in
      let denial = EtcdInfoEndpoint.denial(error, hasCredential: request.credential != nil)
      guard let (status, document) = server.etcdGateway?.describe(denial) else { throw error }
      if status != 401 {
        request.client.recordRejection(
          of: request.route.name, for: request.account, reason: "HTTP status \(status)")
      }
      response.head.status = status
      response.body(document, .json)
    }
  }
}
