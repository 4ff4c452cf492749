internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// One thing that the API can be asked for, whole: how it is asked, what is made of the request,
/// and how the answer looks. The page at `/`, OPTIONS, 405 and the tables of docs/reference/API.md
/// follow from it.
///
/// A class, so that a request carries one reference to it.
final class Route: Sendable {
  /// What the node is asked on a client's behalf, and how its replies are shown.
  enum Question {
    /// Answered once, within the request's time.
    case ask(ClientRequest, ReplyForm)
    /// The same for a write, under the request's `Idempotency-Key` and `If-Lock`.
    case write(Command.Operation, ReplyForm)
    /// Answered once, when something happens; given up when the client hangs up.
    case wait(ClientRequest, ReplyForm)
    /// Answered until one side ends it, a line each.
    case follow(ClientRequest, LineForm)
    /// Worked out in several steps, for as long as the client listens.
    case run((HTTPServer) -> any AnswerSource)
  }

  /// What becomes of a request.
  enum Handler: Sendable {
    /// The node is asked. While too many requests wait for it, more are refused unread.
    case asks(@Sendable (Request, Limits) throws(ClientError) -> Question)
    /// The interface answers by itself, from what it has at hand.
    case answers(Answerer)
    /// A snapshot is streamed from the node's disk.
    case downloads(@Sendable (Request) throws(ClientError) -> SnapshotWish)
  }

  typealias Answerer = @Sendable (Request, HTTPServer, inout Response) throws(ClientError) -> Void

  /// What the body of a request is, which decides how long it may be.
  enum Body {
    /// A JSON document, or nothing.
    case document
    /// The value of a key.
    case value
  }

  let method: Method
  /// `{key}` stands for the rest of the path, slashes included, any other name in braces for one
  /// segment of it.
  let path: PathPattern
  /// What it does: one line of Markdown, as the reference has it.
  let summary: String
  let parameters: [Parameter]
  let body: Body
  /// Whether it heeds If-Match and If-None-Match.
  let takesConditions: Bool
  let handler: Handler
  let access: RequiredRole

  private init(
    _ method: Method, _ path: String, _ summary: String, _ parameters: [Parameter], _ body: Body,
    conditions: Bool = false, _ access: RequiredRole, _ handler: Handler
  ) {
    self.access = access
    self.method = method
    self.path = PathPattern(path)
    self.summary = summary
    self.parameters = parameters
    self.body = body
    takesConditions = conditions || self.path.endsWithKey
    self.handler = handler
  }

  /// A route that asks the node; it takes `timeout_ms` beside its own parameters.
  convenience init(
    _ method: Method, _ path: String, _ summary: String, _ parameters: [Parameter] = [],
    body: Body = .document, conditions: Bool = false, for access: RequiredRole = .user,
    asks question: @escaping @Sendable (Request, Limits) throws(ClientError) -> Question
  ) {
    self.init(
      method, path, summary, parameters + [.timeout], body, conditions: conditions, access,
      .asks(question))
  }

  convenience init(
    _ method: Method, _ path: String, _ summary: String, _ parameters: [Parameter] = [],
    for access: RequiredRole? = nil, answers answer: @escaping Answerer
  ) {
    let usual = method == .get ? RequiredRole.user : .root
    self.init(
      method, path, summary, parameters, .document, access ?? usual, .answers(answer))
  }

  convenience init(
    _ method: Method, _ path: String, _ summary: String, _ parameters: [Parameter] = [],
    downloads wish: @escaping @Sendable (Request) throws(ClientError) -> SnapshotWish
  ) {
    self.init(method, path, summary, parameters, .document, .root, .downloads(wish))
  }

  /// For the audit log: the pattern, because a path may hold a session ID.
  var name: String { "\(method.name) \(path)" }

  /// Whether requests of this route wait for the node.
  var asksNode: Bool { if case .asks = handler { true } else { false } }
}
