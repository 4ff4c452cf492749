internal import BinaryCodec
internal import ClientServices

/// Something that can be called, over gRPC and as JSON.
struct Method: Sendable {
  /// With the names that metrics use.
  enum Kind: String {
    case unary
    case serverStream = "server_stream"
    case bidirectional = "bidi_stream"
  }

  /// `/package.Service/Method`.
  let path: String
  /// Its paths below `/v3`; empty if the JSON gateway does not have it.
  let places: [String]
  let request: MessageForm
  let answer: MessageForm
  let access: RequiredRole
  let kind: Kind
  /// Whether it may go on for as long as the client stays.
  let isLongLived: Bool
  let begin: @Sendable (CallContext, any CallOutput) -> any CallHandler

  /// Whether it responds from the node's state without a read, which would wait by itself while a
  /// restarted node catches up.
  private(set) var readsStateDirectly = false

  func readingStateDirectly() -> Method {
    var method = self
    method.readsStateDirectly = true
    return method
  }

  /// Whether one response ends it.
  var answersOnce: Bool { kind == .unary }

  /// - Parameter waits: the response depends on other clients, so it may take any time.
  init(
    _ path: String, at places: String..., takes request: MessageForm = .nothing,
    answers answer: MessageForm = .headerOnly, for access: RequiredRole = .user,
    waits: Bool = false,
    unary:
      @escaping @Sendable (CallContext, Bytes, @escaping UnaryCall.Answer) throws(Status) -> Void
  ) {
    (self.path, self.places, self.request, self.answer) = (path, places, request, answer)
    (self.access, kind, isLongLived) = (access, .unary, waits)
    begin = { context, output in
      UnaryCall(output) { message throws(Status) in try unary(context, message, output.finish) }
    }
  }

  /// One request, and any number of responses on the context's output.
  init(
    _ path: String, at places: String..., takes request: MessageForm = .nothing,
    answers answer: MessageForm = .headerOnly, for access: RequiredRole = .user,
    waits: Bool = false, responses: @escaping @Sendable (CallContext, Bytes) throws(Status) -> Void
  ) {
    (self.path, self.places, self.request, self.answer) = (path, places, request, answer)
    (self.access, kind, isLongLived) = (access, .serverStream, waits)
    begin = { context, output in
      UnaryCall(output) { message throws(Status) in try responses(context, message) }
    }
  }

  init(
    _ path: String, at places: String..., takes request: MessageForm, answers answer: MessageForm,
    stream: @escaping @Sendable (CallContext, any CallOutput) -> any CallHandler
  ) {
    (self.path, self.places, self.request, self.answer) = (path, places, request, answer)
    (access, kind, isLongLived) = (.user, .bidirectional, true)
    begin = stream
  }
}
