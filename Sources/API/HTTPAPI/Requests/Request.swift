internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices

/// An HTTP request whose head has been parsed, routed and validated.
///
/// A class, because it is passed around often and each copy of a struct would retain a dozen
/// references.
final class Request {
  let route: Route
  let target: RequestTarget
  let fields: RequestHeaders
  let parameters: QueryParameters
  /// The decoded path parameter, such as a key or member ID. Empty if the route has none.
  let key: Bytes
  /// The request body, which is fully received before the route's handler runs.
  var body: Bytes = []
  /// The authenticated user, or nil if no authentication is required.
  var caller: Caller?
  /// The credential from the `Authorization` header, or else the client certificate.
  var credential: Credential?
  let client: ConnectedClient
  /// What the request counts against: its user, or the client's address.
  var account: ClientAccount
  /// Whether the credentials were checked early, because the body is large.
  var isBodyAuthorized = false
  var passwordCheckMilliseconds: UInt64 = 0
  var isAtVirtualAddress = false
  /// The state that a redirect passes on to the next node if a drain interrupts the request.
  var resumeParameters: [(QueryParameter, String)] = []
  /// The first duration without a unit that the route's handler has parsed.
  var bareDuration: BareDuration?
  /// Whether a delete or a permission grant has an empty prefix or start. Clients of release 0.4.0
  /// send that on purpose, so it is rejected only from feature level 7 on.
  var hasEmptyPrefixOrStart = false

  init(
    _ method: RequestMethod, _ target: RequestTarget, _ fields: RequestHeaders, _ limits: Limits,
    from client: ConnectedClient
  ) throws(HTTPRejection) {
    (self.client, account) = (client, client.anonymous)
    let (route, name) = try Routes.find(method, target.path)
    self.route = route
    self.target = target
    self.fields = fields
    key = try HTTPRejection.wrapping { () throws(ClientError) in try PercentEncoding.decode(name) }
    if key.count > limits.keyBytes { throw HTTPRejection(.exceeds("key_bytes", limits.keyBytes)) }
    if key.isEmpty, route.path.hasKeyParameter { throw HTTPRejection(.emptyKey) }
    if !route.path.hasKeyParameter, key.count > Limits.nameBytes {
      throw HTTPRejection(.exceeds("the length of a name", Limits.nameBytes))
    }
    parameters = try HTTPRejection.wrapping { () throws(ClientError) in
      let query = target.query
      return query.isEmpty
        ? QueryParameters() : try QueryParameters(query: query, allowed: route.parameters)
    }
    if !route.supportsPreconditions { try rejectCondition() }
    if let length = fields.contentLength { try checkBodyLength(length, limits) }
  }

  /// Rejects a precondition on a route that does not evaluate it. A conditional GET is allowed,
  /// because the full response is always valid for it.
  private func rejectCondition() throws(HTTPRejection) {
    switch fields.condition {
    case nil: return
    case .isNotAt where route.method == .get: return
    case .exists, .absent, .isAt, .isNotAt:
      throw HTTPRejection(.badRequest("If-Match and If-None-Match need a path that names one key"))
    }
  }

  /// Rejects a body whose declared or received length exceeds the route's limit.
  func checkBodyLength(_ length: Int, _ limits: Limits) throws(HTTPRejection) {
    switch route.body {
    case .json:
      if length > limits.bodyBytes { throw HTTPRejection(.exceeds("body_bytes", limits.bodyBytes)) }
    case .value:
      if length > limits.valueBytes {
        throw HTTPRejection(.exceeds("value_bytes", limits.valueBytes))
      }
    }
  }
}

extension HTTPRejection {
  /// Runs `body`, converting its error into a rejection with the default HTTP status.
  static func wrapping<Value>(_ body: () throws(ClientError) -> Value) throws(HTTPRejection)
    -> Value
  {
    do throws(ClientError) { return try body() } catch { throw HTTPRejection(error) }
  }
}

extension ClientError {
  fileprivate static let emptyKey = badRequest(
    "the key in the path is empty; to list keys, use /v1/kv?prefix=")
}
