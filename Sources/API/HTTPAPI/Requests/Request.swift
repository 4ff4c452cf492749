internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// A request whose head has been read and found possible.
///
/// A class: it is handed on many times, and each copy would count a dozen references.
final class Request {
  let route: Route
  let fields: RequestFields
  let parameters: Parameters
  /// What the path names, decoded: a key, or a member's id; empty when it names nothing.
  let key: Bytes
  /// Whole when the route sees it.
  var body: Bytes = []
  /// Who asks; nil: nobody needs to say.
  var caller: Caller?
  /// From a header, or else from the connection.
  var credential: Credential?

  init(
    _ method: Method, _ target: RequestTarget, _ fields: RequestFields, _ limits: Limits
  ) throws(Refusal) {
    let (route, name) = try Routes.find(method, target.path)
    self.route = route
    self.fields = fields
    key = try Refusal.of { () throws(ClientError) in try PercentEncoding.decode(name) }
    if key.count > limits.keyBytes { throw Refusal(.exceeds("key_bytes", limits.keyBytes)) }
    if key.isEmpty, route.path.namesKey { throw Refusal(.emptyKey) }
    if !route.path.namesKey, key.count > Limits.nameBytes {
      throw Refusal(.exceeds("the length of a name", Limits.nameBytes))
    }
    parameters = try Refusal.of { () throws(ClientError) in
      let query = target.query
      return query.isEmpty ? Parameters() : try Parameters(query: query, allowed: route.parameters)
    }
    if !route.takesConditions { try refuseCondition() }
    if let length = fields.contentLength { try bound(length, limits) }
  }

  /// A condition that is not heeded must not be ignored; but to send the whole answer is a right
  /// one to who asks for a fresher copy.
  private func refuseCondition() throws(Refusal) {
    switch fields.condition {
    case nil: return
    case .isNotAt where route.method == .get: return
    case .exists, .absent, .isAt, .isNotAt:
      throw Refusal(.badRequest("If-Match and If-None-Match need a path that names one key"))
    }
  }

  /// Refuses a body of `length` bytes, announced or received so far, that is longer than the route
  /// takes.
  func bound(_ length: Int, _ limits: Limits) throws(Refusal) {
    switch route.body {
    case .document:
      if length > limits.bodyBytes { throw Refusal(.exceeds("body_bytes", limits.bodyBytes)) }
    case .value:
      if length > limits.valueBytes { throw Refusal(.exceeds("value_bytes", limits.valueBytes)) }
    }
  }
}

extension Refusal {
  /// Runs `body`, whose error becomes a refusal with the status that is usual for it.
  static func of<Value>(_ body: () throws(ClientError) -> Value) throws(Refusal) -> Value {
    do throws(ClientError) { return try body() } catch { throw Refusal(error) }
  }
}

extension ClientError {
  fileprivate static let emptyKey = badRequest(
    "the key in the path is empty; to list keys, use /v1/kv?prefix=")
}
