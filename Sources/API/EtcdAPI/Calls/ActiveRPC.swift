internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import NIOCore

/// An etcd RPC in progress, received over gRPC or through the JSON gateway. This object
/// authenticates the client and passes its messages to the method's handler. It ends the
/// `RequestContext` when the client or the server ends the RPC.
final class ActiveRPC: RPCResponseSink {
  let method: RPCMethod
  let client: ConnectedClient
  /// What the call counts against: its user, or until that is known the client's address.
  private(set) var account: ClientAccount
  /// Whether the call counts as a request in flight.
  private var isCounted = false
  private var hasMessage = false
  private var output: (any RPCResponseSink)?
  private var context: RequestContext?
  private var handler: (any RPCMessageHandler)?
  /// Messages received while authentication is in progress.
  private var backlog: [Bytes] = []
  private var hasInputEnded = false
  private let server: EtcdServer
  /// The method's index in `RPCMethods.all`.
  private let methodIndex: Int
  private let startTime = NIODeadline.now()

  /// - Parameter timeout: the client's deadline, if it has one.
  init(
    methodAt index: Int, on server: EtcdServer, timeout: TimeSpan?, _ credential: Credential?,
    from client: ConnectedClient, to output: any RPCResponseSink
  ) {
    (self.client, account) = (client, client.anonymous)
    (method, methodIndex) = (RPCMethods.all[index], index)
    self.output = output
    self.server = server
    server.statistics[index].start()
    guard method.readsStateDirectly, server.services.isReplayingLog else {
      authenticate(credential, on: server, timeout: timeout)
      return
    }
    server.services.synchronize(.stale, timeout: timeout.map { min($0, Limits.timeout) }) {
      result in
      guard self.output != nil else { return }
      if case .failure(let error) = result { return self.end(GRPCStatus(error)) }
      self.authenticate(credential, on: server, timeout: timeout)
    }
  }

  private func authenticate(_ credential: Credential?, on server: EtcdServer, timeout: TimeSpan?) {
    let method = method
    let isStillNeeded = { self.output != nil }
    server.services.authenticate(
      credential, from: client.address, as: method.access, action: method.path,
      isStillNeeded: isStillNeeded
    ) { result in
      guard self.output != nil else { return }
      switch result {
      case .success(let caller): self.begin(on: server, as: caller, credential, timeout: timeout)
      case .failure(let error):
        self.end(GRPCStatus(denial: error, hasCredential: credential != nil))
      }
    }
  }

  /// Whether the call may last as long as the client stays connected.
  var isLongLived: Bool { method.isLongLived }

  /// Whether received messages are buffered instead of being processed immediately.
  var buffersInput: Bool { handler == nil || handler is UnaryCall }

  private func begin(
    on server: EtcdServer, as caller: Caller?, _ credential: Credential?, timeout: TimeSpan?
  ) {
    account = client.identify(caller)
    account.countRequest()
    if method.access != .anonymous, client.leaveReserve?(account) == false {
      recordRejection(ClientError.connectionLimit.message)
      return end(GRPCStatus(.unavailable, ClientError.connectionLimit.message))
    }
    if !isLongLived {
      guard output?.admits(self) == true else { return end(.tooManyRequests) }
      isCounted = true
      account.add(1, to: .requests)
    }
    let context = RequestContext(
      server.services, caller: caller,
      timeout: isLongLived ? Limits.timeout : min(timeout ?? Limits.timeout, Limits.maxTimeout))
    if let timeout, !isLongLived { context.limitDuration(to: timeout) }
    (context.watchAdmission, context.address) = (account, client.address)
    if isLongLived { context.keepRenewing(credential) }
    self.context = context
    handler = method.makeHandler(
      EtcdCallContext(server: server, request: context, output: self), self)
    let messages = backlog
    backlog = []
    for message in messages { handler?.receive(message) }
    if hasInputEnded { handler?.inputEnded() }
  }

  func receive(_ message: Bytes) {
    guard output != nil else { return }
    hasMessage = true
    if let handler { handler.receive(message) } else { backlog.append(message) }
  }

  /// The client has half-closed the call, but may still be reading responses.
  func inputEnded() {
    hasInputEnded = true
    // Recheck the caller, because the message may arrive long after the headers were authenticated.
    if handler is UnaryCall, let context,
      let denial = context.services.denial(
        of: context.caller, from: client.address, as: method.access, for: method.path)
    {
      return end(GRPCStatus(denial))
    }
    handler?.inputEnded()
  }

  /// Makes a stream or a wait end soon. Called repeatedly while the connection is drained.
  func interrupt(isOverdue: Bool = false) {
    // A lease renewal in flight is completed, because its client may have no time for another.
    let isRenewing = (handler as? KeepAliveStream)?.isRenewing == true
    if isLongLived, !method.isUnary, !isRenewing, isOverdue || !awaitsFirstRenewal {
      end(.stopped)
    } else {
      context?.interrupt(.retry)
    }
  }

  /// Whether this is a new `LeaseKeepAlive` stream whose first renewal has not been handled. A
  /// drain waits for it, because some clients open a stream per renewal and never retry one.
  var awaitsFirstRenewal: Bool {
    (!hasMessage || handler == nil) && method.path.hasSuffix("/LeaseKeepAlive")
      && .now() - startTime < Limits.firstRenewalWait
  }

  func recordRejection(_ reason: String) {
    client.recordRejection(of: method.path, for: account, reason: reason)
  }

  /// Ends the call because the client canceled it or disconnected.
  func stop() { close(.cancelled) }

  private func close(_ code: GRPCStatus.Code) {
    if output != nil {
      // The wait for a lock or an election depends on other clients, and is not latency.
      let duration = method.isUnary && !isLongLived ? NIODeadline.now() - startTime : nil
      server.statistics[methodIndex].finish(code, after: duration)
      if isCounted { account.add(-1, to: .requests) }
      if isCounted, let duration { client.recordDuration(duration, of: method.path, for: account) }
    }
    (output, handler, backlog) = (nil, nil, [])
    context.take()?.end()
  }

  func send(_ message: [UInt8], onSent: (() -> Void)?) { output?.send(message, onSent: onSent) }

  func send(_ message: ProtobufWriter, onSent: (() -> Void)?) {
    output?.send(message, onSent: onSent)
  }

  func reserve(_ bytes: Int, _ body: @escaping () -> Void) { output?.reserve(bytes, body) }

  func pauseInput() { output?.pauseInput() }

  func resumeInput() { output?.resumeInput() }

  func end(_ status: GRPCStatus) {
    let output = output
    if output != nil, status.isRejection { recordRejection(status.message) }
    close(status.code)
    output?.end(status)
  }

  func abort() {
    let output = output
    close(.unavailable)
    output?.abort()
  }
}

/// Handles the incoming messages of one call. Any work it starts is canceled when the call's
/// context ends.
protocol RPCMessageHandler: AnyObject {
  func receive(_ message: Bytes)
  func inputEnded()
}

/// The destination of a call's responses: a gRPC stream or the JSON gateway.
protocol RPCResponseSink: AnyObject {
  /// Called once a call that is not long-lived has been authenticated. Returns whether it may run.
  func admits(_ call: ActiveRPC) -> Bool
  /// - Parameter onSent: Called when the client is ready for more.
  func send(_ message: [UInt8], onSent: (() -> Void)?)
  /// Sends a message whose large contents may be held by reference
  /// (`ProtobufWriter.DeferredInsertion`) and encoded lazily.
  func send(_ message: ProtobufWriter, onSent: (() -> Void)?)
  /// Reserves `bytes` of response memory, and runs `body` once the reservation is granted, unless
  /// the call has ended. The memory stays reserved until the call's responses are sent. Later
  /// reservations by the same call succeed at once and reserve nothing, so that a call never waits
  /// for memory that it holds itself.
  func reserve(_ bytes: Int, _ body: @escaping () -> Void)
  /// Ends the call with a status. Nothing is sent afterward.
  func end(_ status: GRPCStatus)
  /// Ends the call and discards its unsent responses.
  func abort()
  /// Withholds further messages, and the end of the input, until `resumeInput`. Flow control then
  /// slows the client down. Messages that arrived during authentication are still delivered.
  func pauseInput()
  /// Continues delivery later, never from within this call.
  func resumeInput()
}

extension RPCResponseSink {
  func admits(_ call: ActiveRPC) -> Bool { true }

  // A transport that receives the whole request before the call begins has nothing to withhold.
  func pauseInput() {}
  func resumeInput() {}

  func send(_ message: [UInt8]) { send(message, onSent: nil) }

  /// Ends a unary call with its response or an error.
  func finish(_ result: Result<[UInt8], GRPCStatus>) {
    switch result {
    case .success(let response):
      send(response)
      end(.ok)
    case .failure(let status): end(status)
    }
  }
}

/// A call whose client sends exactly one message.
final class UnaryCall: RPCMessageHandler {
  typealias ResponseHandler = (Result<[UInt8], GRPCStatus>) -> Void

  private let output: any RPCResponseSink
  private let start: (Bytes) throws(GRPCStatus) -> Void
  private var message: Bytes?

  init(_ output: any RPCResponseSink, start: @escaping (Bytes) throws(GRPCStatus) -> Void) {
    self.output = output
    self.start = start
  }

  func receive(_ message: Bytes) {
    guard self.message == nil else {
      return output.end(
        GRPCStatus(.invalidArgument, "this call takes one message, but the client sent more"))
    }
    self.message = message
  }

  func inputEnded() {
    guard let message = message.take() else {
      return output.end(GRPCStatus(.invalidArgument, "the request message is missing"))
    }
    do throws(GRPCStatus) { try start(message) } catch { output.end(error) }
  }
}
