internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes for web sessions, backed by `WebSessionService`.
enum WebSessionRoutes {
  private static let root = "/v1/websessions"

  static let all = [
    Route(
      .post, root,
      """
      `{"ttl":"30m","user":"ann","value":"…"}` (all optional) creates a web session; its \
      unguessable `id` suits a cookie
      """, [.sessionPrefix], action: create),
    Route(
      .get, root + "/{id}",
      "returns `id`, `user`, `value` and `revision`, and resets the idle timeout (`ttl`)",
      [.sessionPrefix], action: read),
    Route(
      .put, root + "/{id}",
      """
      `{"value":"…"}` replaces the value and resets the idle timeout; accepts `If-Match: REVISION`
      """,
      [.sessionPrefix], conditions: true, action: change),
    Route(.delete, root + "/{id}", "deletes the session (logout)", [.sessionPrefix], action: end),
    Route(
      .delete, root, #"deletes all sessions of a `user`: `{"ended":3,"revision":9}`"#,
      [.user, .sessionPrefix], action: endAll),
  ]

  private static func create(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let body = try LeaseRequestBody(
      of: request, allowing: [.ttl, .user, .value], timeToLive: Limits.sessionMilliseconds,
      limits)
    let prefix = try request.sessionPrefix()
    return try request.serve(limits) {
      WebSessionService($0, request.writeOptions, prefix: prefix)
        .create(user: body.user, value: body.value, timeToLive: body.timeToLive, $1)
    } render: { session, response in
      response.json.beginObject()
      response.json.member("id", data: session.id)
      response.json.member("revision", session.revision.number)
      response.json.member("ttl_ms", body.timeToLive)
      response.json.endObject()
    }
  }

  private static func read(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let prefix = try request.sessionPrefix()
    return try request.serve(limits) {
      WebSessionService($0, request.writeOptions, prefix: prefix).read(request.key, $1)
    } render: { session, response in
      response.head.entityTag = session.revision
      response.json.write(session)
    }
  }

  private static func change(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let value = try LeaseRequestBody(of: request, allowing: [.value], limits).value
    let expected: Revision?
    switch request.fields.condition {
    case nil, .exists: expected = nil
    case .isAt(let revision): expected = revision
    case .absent, .isNotAt:
      throw .badRequest("the only precondition that a session supports is If-Match: REVISION")
    }
    let prefix = try request.sessionPrefix()
    return try request.serve(limits) {
      WebSessionService($0, request.writeOptions, prefix: prefix)
        .update(request.key, value: value, ifRevision: expected, $1)
    } render: { update, response in
      switch update {
      case .written(let revision):
        response.head.entityTag = revision
        response.json.beginObject()
        response.json.member("revision", revision.number)
        response.json.endObject()
      case .conflict(let current):
        response.reject(HTTPRejection(.sessionChanged)) { json in
          json.name("current")
          json.write(current)
        }
      }
    }
  }

  private static func end(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let prefix = try request.sessionPrefix()
    return try request.serve(limits) {
      WebSessionService($0, request.writeOptions, prefix: prefix).end(request.key, $1)
    } render: { result, response in
      response.json.write(result)
    }
  }

  private static func endAll(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    guard let user = request.parameters[.user], !user.isEmpty else {
      throw .badRequest("specify the user whose sessions to delete with user=NAME")
    }
    let prefix = try request.sessionPrefix()
    return try request.serve(limits) {
      WebSessionService($0, request.writeOptions, prefix: prefix).endAll(of: user, $1)
    } render: { result, response in
      response.json.write(result)
    }
  }
}

extension QueryParameter {
  fileprivate static let user = QueryParameter("user", "the sessions' owner")
  fileprivate static let sessionPrefix = QueryParameter(
    "prefix", "the application's key prefix, such as `shop/`, under which its sessions are stored")
}

extension Request {
  /// Empty if the request names no prefix.
  fileprivate func sessionPrefix() throws(ClientError) -> Bytes {
    guard let prefix = parameters[.sessionPrefix] else { return [] }
    // Require a trailing separator, so that an empty or partial prefix selects no other sessions.
    guard let last = prefix.last.map({ Character(Unicode.Scalar($0)) }), last.isASCII,
      !last.isLetter, !last.isNumber
    else { throw .badRequest("prefix must end with a separator, as in prefix=shop/") }
    guard prefix.count <= Limits.sessionPrefixBytes else {
      throw .exceeds("the length of a session prefix", Limits.sessionPrefixBytes)
    }
    return prefix
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ session: WebSession) {
    beginObject()
    member("id", data: session.id)
    member("user", data: session.user)
    member("value", data: session.value)
    member("revision", session.revision.number)
    endObject()
  }

  fileprivate mutating func write(_ result: WebSessionService.DeletionResult) {
    beginObject()
    member("ended", UInt64(result.count))
    member("revision", result.revision.number)
    endObject()
  }
}

extension ClientError {
  fileprivate static let sessionChanged = ClientError(
    .compareFailed, "another client has changed the session; 'current' is its current state",
    outcome: .notApplied, retryable: false)
}
