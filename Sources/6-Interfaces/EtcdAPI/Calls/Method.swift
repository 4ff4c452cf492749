internal import BinaryCodec

/// Something that can be called, over gRPC and as JSON.
struct Method: Sendable {
  enum Kind: Sendable {
    case unary(@Sendable (Questions, Bytes, @escaping UnaryCall.Answer) throws(Status) -> Void)
    case stream(@Sendable (Questions, any CallOutput) -> any OpenCall)
  }

  /// `/package.Service/Method`.
  let path: String
  /// Behind `/v3`; empty for those that JSON does not have.
  let places: [String]
  let request: MessageForm
  let answer: MessageForm
  let kind: Kind
  /// Whether one answer ends it.
  let answersOnce: Bool
  let access: Access

  /// Who may call it where users must sign in. What he may do is for the store to say.
  enum Access: Sendable {
    case everybody
    case user
    /// What the store is not asked about.
    case root
  }

  init(
    _ path: String, at places: String..., takes request: MessageForm = .nothing,
    answers answer: MessageForm = .headerOnly, for access: Access = .user,
    unary:
      @escaping @Sendable (
        Questions, Bytes, @escaping UnaryCall.Answer
      ) throws(Status) -> Void
  ) {
    self.path = path
    self.places = places
    self.request = request
    self.answer = answer
    kind = .unary(unary)
    answersOnce = true
    self.access = access
  }

  init(
    _ path: String, at places: String..., takes request: MessageForm,
    answers answer: MessageForm, once: Bool = false,
    stream: @escaping @Sendable (Questions, any CallOutput) -> any OpenCall
  ) {
    self.path = path
    self.places = places
    self.request = request
    self.answer = answer
    kind = .stream(stream)
    answersOnce = once
    access = .user
  }

  func begin(_ questions: Questions, _ output: any CallOutput) -> any OpenCall {
    switch kind {
    case .unary(let method): UnaryCall(method, questions, output)
    case .stream(let open): open(questions, output)
    }
  }
}
