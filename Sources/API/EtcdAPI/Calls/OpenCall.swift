internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import NIOCore

/// One call, over gRPC or as JSON. It authenticates the client, passes the messages to the method,
/// and ends the request's context when either side ends the call.
final class OpenCall: CallOutput {
  private let method: Method
  private var output: (any CallOutput)?
  private var context: RequestContext?
  private var handler: (any CallHandler)?
  /// What arrives during authentication.
  private var backlog: [Bytes] = []
  private var hasInputEnded = false
  private let statistics: MethodStatistics
  private let began = NIODeadline.now()

  /// - Parameter timeout: the client's deadline, if it has one.
  init(
    _ method: Method, _ statistics: MethodStatistics, on server: EtcdServer, timeout: TimeSpan?,
    _ credential: Credential?,
    to output: any CallOutput
  ) {
    self.method = method
    self.output = output
    self.statistics = statistics
    statistics.start()
    guard method.readsStateDirectly, server.services.isRewound else {
      authenticate(credential, on: server, timeout: timeout)
      return
    }
    server.services.synchronize(.stale, timeout: timeout.map { min($0, Limits.timeout) }) {
      result in
      guard self.output != nil else { return }
      if case .failure(let error) = result { return self.end(Status(error)) }
      self.authenticate(credential, on: server, timeout: timeout)
    }
  }

  private func authenticate(_ credential: Credential?, on server: EtcdServer, timeout: TimeSpan?) {
    let method = method
    let isWanted = { self.output != nil }
    server.services.authenticate(
      credential, as: method.access, action: method.path, isWanted: isWanted
    ) { result in
      guard self.output != nil else { return }
      switch result {
      case .success(let caller): self.begin(on: server, as: caller, timeout: timeout)
      case .failure(let error): self.end(credential == nil ? .noUserName : Status(error))
      }
    }
  }

  /// Whether it may go on for as long as the client stays.
  var isLongLived: Bool { method.isLongLived }

  /// Whether whole messages are kept instead of being processed.
  var buffersInput: Bool { handler == nil || handler is UnaryCall }

  private func begin(on server: EtcdServer, as caller: Caller?, timeout: TimeSpan?) {
    let context = RequestContext(
      server.services, caller: caller,
      timeout: isLongLived ? Limits.timeout : min(timeout ?? Limits.timeout, Limits.timeoutMost))
    if let timeout, !isLongLived { context.limitDuration(to: timeout) }
    self.context = context
    handler = method.begin(CallContext(server: server, request: context, output: self), self)
    let messages = backlog
    backlog = []
    for message in messages { handler?.receive(message) }
    if hasInputEnded { handler?.inputEnded() }
  }

  func receive(_ message: Bytes) {
    guard output != nil else { return }
    if let handler { handler.receive(message) } else { backlog.append(message) }
  }

  /// The client sends nothing more; it may go on listening.
  func inputEnded() {
    hasInputEnded = true
    // The client may send its message any time after the headers, which were authenticated.
    if handler is UnaryCall, let context,
      let denial = context.services.denial(of: context.caller, as: method.access, for: method.path)
    {
      return end(Status(denial))
    }
    handler?.inputEnded()
  }

  /// The client has cancelled the call, or is gone.
  func stop() { close(.cancelled) }

  private func close(_ code: Status.Code) {
    if output != nil { statistics.finish(code, after: method.answersOnce ? .now() - began : nil) }
    (output, handler, backlog) = (nil, nil, [])
    context.take()?.end()
  }

  func send(_ message: [UInt8], taken: (() -> Void)?) { output?.send(message, taken: taken) }

  func send(_ message: FieldWriter, taken: (() -> Void)?) { output?.send(message, taken: taken) }

  func reserve(_ bytes: Int, _ body: @escaping () -> Void) { output?.reserve(bytes, body) }

  func end(_ status: Status) {
    let output = output
    close(status.code)
    output?.end(status)
  }

  func abort() {
    let output = output
    close(.unavailable)
    output?.abort()
  }
}

/// What a method does with the messages of one call. Its context undoes whatever it starts.
protocol CallHandler: AnyObject {
  func receive(_ message: Bytes)
  func inputEnded()
}

/// Where the responses of a call go, whichever way it came.
protocol CallOutput: AnyObject {
  /// - Parameter taken: called when the client has room for more.
  func send(_ message: [UInt8], taken: (() -> Void)?)
  /// The same for a message that may have splices.
  func send(_ message: FieldWriter, taken: (() -> Void)?)
  /// Runs `body` once the call may hold so many bytes until its responses have left; never if the
  /// call ends first. Only a call's first reservation counts, so that it never waits for itself.
  func reserve(_ bytes: Int, _ body: @escaping () -> Void)
  /// Nothing is sent after it.
  func end(_ status: Status)
  /// Ends the call, and discards the responses that its client has not taken.
  func abort()
}

extension CallOutput {
  func send(_ message: [UInt8]) { send(message, taken: nil) }

  /// The only response, or an error.
  func finish(_ result: Result<[UInt8], Status>) {
    switch result {
    case .success(let response):
      send(response)
      end(.ok)
    case .failure(let status): end(status)
    }
  }
}

/// A call whose client sends exactly one message.
final class UnaryCall: CallHandler {
  typealias Answer = (Result<[UInt8], Status>) -> Void

  private let output: any CallOutput
  private let start: (Bytes) throws(Status) -> Void
  private var message: Bytes?

  init(_ output: any CallOutput, start: @escaping (Bytes) throws(Status) -> Void) {
    self.output = output
    self.start = start
  }

  func receive(_ message: Bytes) {
    guard self.message == nil else {
      return output.end(
        Status(.invalidArgument, "this call takes one message, but the client sent more"))
    }
    self.message = message
  }

  func inputEnded() {
    guard let message = message.take() else {
      return output.end(Status(.invalidArgument, "the request message is missing"))
    }
    do throws(Status) { try start(message) } catch { output.end(error) }
  }
}
