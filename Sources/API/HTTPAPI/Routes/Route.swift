internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// An API endpoint: its method, path, parameters and handler. The index at `/`, OPTIONS and 405
/// responses, and the tables in docs/reference/API.md are generated from the routes.
///
/// A class, so that a request holds a single reference to it.
final class Route: Sendable {
  /// The work to perform for a request, and how to render the replies.
  enum Action {
    /// A single call with one reply, bounded by the request's timeout.
    case submit(ClientRequest, ReplyRenderer)
    /// A write, subject to the request's `Idempotency-Key` and `If-Lock`.
    case write(Command.Operation, ReplyRenderer)
    /// Responds once, when a change occurs. Canceled if the client disconnects.
    case longPoll(ClientRequest, ReplyRenderer)
    /// Streams one line per reply until either side ends the watch.
    case watch(ClientRequest, EventStreamRenderer)
    /// A multi-step operation that runs while the client stays connected.
    case run((HTTPServer) -> any StreamingResponseSource)
  }

  /// How a route processes its requests.
  enum Handler: Sendable {
    /// Calls the node.
    case node(@Sendable (Request, Limits) throws(ClientError) -> Action)
    /// Responds immediately from the HTTP server's own state.
    case local(LocalHandler)
    /// A snapshot is streamed from the node's disk.
    case download(@Sendable (Request) throws(ClientError) -> SnapshotReadRequest)
  }

  typealias LocalHandler =
    @Sendable (Request, HTTPServer, inout Response) throws(ClientError) -> Void

  /// The kind of request body, which determines its size limit.
  enum BodyKind {
    /// A JSON document, or nothing.
    case json
    /// The body is the raw value to store under a key.
    case value
  }

  /// Which pipelined requests may be in progress together: those of the same kind, unless it is
  /// `exclusive`.
  enum Concurrency {
    /// A safe method (RFC 9110, section 9.2.1).
    case safe
    /// Always an `Action.write`, whose order the replica keeps. It must not change permissions,
    /// because the next request is authenticated before the write is applied.
    case orderedWrite
    case exclusive
  }

  let method: RequestMethod
  /// `{key}` matches the rest of the path, including slashes. Any other name in braces matches one
  /// segment.
  let path: PathPattern
  /// One line of Markdown for the API reference.
  let summary: String
  let parameters: [QueryParameter]
  let body: BodyKind
  /// Whether the route evaluates If-Match and If-None-Match.
  let supportsPreconditions: Bool
  let handler: Handler
  let access: RequiredRole
  /// Whether this route submits requests to the node, and so is subject to the limit on in-flight
  /// requests.
  let submitsToNode: Bool
  let concurrency: Concurrency
  /// Whether requests may use reserved capacity even if their own user has exhausted the shared
  /// limit. True for root-only routes and lease renewals.
  let isUrgent: Bool

  private init(
    _ method: RequestMethod, _ path: String, _ summary: String, _ parameters: [QueryParameter],
    _ body: BodyKind,
    conditions: Bool = false, submitsToNode: Bool = false, _ access: RequiredRole,
    _ handler: Handler
  ) {
    self.access = access
    self.submitsToNode = submitsToNode
    self.method = method
    self.path = PathPattern(path)
    self.summary = summary
    self.parameters = parameters
    self.body = body
    supportsPreconditions = conditions || self.path.endsWithKey
    self.handler = handler
    isUrgent = access == .root || path.hasSuffix("/renew")
    let isOrdered = ["/v1/kv", "/v1/txn", "/v1/leases"].contains { path.hasPrefix($0) }
    concurrency = method == .get ? .safe : isOrdered ? .orderedWrite : .exclusive
  }

  /// Creates a route that calls the node. It accepts `timeout_ms` in addition to `parameters`.
  convenience init(
    _ method: RequestMethod, _ path: String, _ summary: String, _ parameters: [QueryParameter] = [],
    body: BodyKind = .json, conditions: Bool = false, for access: RequiredRole = .user,
    action makeAction: @escaping @Sendable (Request, Limits) throws(ClientError) -> Action
  ) {
    self.init(
      method, path, summary, parameters + [.timeout], body, conditions: conditions,
      submitsToNode: true, access,
      .node(makeAction))
  }

  convenience init(
    _ method: RequestMethod, _ path: String, _ summary: String, _ parameters: [QueryParameter] = [],
    for access: RequiredRole? = nil, respond handler: @escaping LocalHandler
  ) {
    let defaultRole = method == .get ? RequiredRole.user : .root
    self.init(
      method, path, summary, parameters, .json, access ?? defaultRole, .local(handler))
  }

  convenience init(
    _ method: RequestMethod, _ path: String, _ summary: String, _ parameters: [QueryParameter] = [],
    download makeRequest: @escaping @Sendable (Request) throws(ClientError) -> SnapshotReadRequest
  ) {
    self.init(method, path, summary, parameters, .json, .root, .download(makeRequest))
  }

  /// Creates a route that reports the local node's state. It is served even at the in-flight limit.
  convenience init<Value: Sendable>(
    _ method: RequestMethod, _ path: String, _ summary: String, _ parameters: [QueryParameter] = [],
    for access: RequiredRole = .user, reporting _: Value.Type,
    fetch: @escaping NodeQueryResponder<Value>.Fetch,
    render: @escaping NodeQueryResponder<Value>.Renderer
  ) {
    let handler = Handler.node { request, limits throws(ClientError) in
      try request.validateHeaderOptions(for: nil)
      // A fetch has a fixed timeout. Validate `timeout_ms` anyway, as the other routes do.
      _ = try request.timeout(limits)
      return .run { NodeQueryResponder(request, on: $0, fetch: fetch, render: render) }
    }
    self.init(method, path, summary, parameters, .json, access, handler)
  }

  /// The route's name in the audit log. Uses the template, because the actual path may contain a
  /// session ID.
  var name: String { "\(method.name) \(path)" }
}
