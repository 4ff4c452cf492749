internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Many keys.
enum RangeRoutes {
  private static let range: [Parameter] = [.prefix, .start, .end]

  static let all = [
    Route(
      .get, "/v1/kv", "lists keys, one page at a time",
      [.keys] + range + [
        .itemLimit, .cursor, .byteLimit, .keysOnly, .countOnly, .order, .revision, .consistency,
      ], asks: read),
    Route(
      .delete, "/v1/kv",
      "deletes a `prefix`, the range from `start` to `end`, or `all` keys",
      range + [.all, .prev], asks: delete),
  ]

  private static func read(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Question {
    let parameters = request.parameters
    let keys = parameters.all(.keys)
    guard keys.isEmpty else { return try read(keys, request) }
    var query = RangeQuery(range: try request.range() ?? .all)
    query.revision = try parameters.revision(.revision)
    query.order = try request.order()
    query.limit =
      try parameters.number(.itemLimit, atMost: limits.pageItemsMost) ?? limits.pageItems
    query.maxBytes =
      try parameters.number(.byteLimit, atMost: limits.pageBytesMost) ?? limits.pageBytes
    if try parameters.flag(.keysOnly) { query.content = .keysOnly }
    if try parameters.flag(.countOnly) { query.content = .countOnly }
    var known: UInt64?
    if let text = parameters[.cursor] {
      let cursor = try Cursor(text: text)
      guard query.revision == nil || query.revision == cursor.revision else {
        throw .badRequest(
          """
          the cursor belongs to revision \(cursor.revision.number); omit the revision parameter \
          when you pass a cursor
          """
        )
      }
      query.revision = cursor.revision
      query.after = cursor.lastKey
      known = cursor.count
    }
    return .ask(.read(query, try request.consistency()), .page(query.content, known: known))
  }

  /// Keys that are named one by one, at one revision.
  private static func read(
    _ keys: [Bytes], _ request: Request
  ) throws(ClientError) -> Route.Question {
    let allowed: [Parameter] = [.keys, .consistency, .timeout]
    guard request.parameters.names.allSatisfy({ name in allowed.contains { $0.name == name } })
    else { throw .badRequest("key can be combined only with consistency and timeout_ms") }
    guard keys.count <= Limits.keysAtOnce else {
      throw .exceeds("the number of keys in one read", Limits.keysAtOnce)
    }
    guard !keys.contains([]) else { throw .badRequest("a key must not be empty") }
    return .ask(.examine(.keys(keys), try request.consistency()), .found)
  }

  private static func delete(_ request: Request, _: Limits) throws(ClientError) -> Route.Question {
    let range = try request.range() ?? .all
    switch (range == .all, try request.parameters.flag(.all)) {
    case (true, true), (false, false): break
    case (true, false):
      throw .badRequest("this would delete every key: add all=true to confirm, or specify a prefix")
    case (false, true): throw .badRequest("specify all=true, or a key range, not both")
    }
    let wantsPrevious = try request.parameters.flag(.prev)
    let delete = Delete(range: range, wantsPrevious: wantsPrevious)
    return .write(.delete(delete), wantsPrevious ? .changeWithPrevious : .change)
  }
}

extension ReplyForm {
  fileprivate static let found = ReplyForm(.read) { reply, response throws(ClientError) in
    guard case .found(.keys(let found)) = reply else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.writeMembers(of: found, .keysAndValues)
    response.json.endObject()
  }

  /// - Parameter known: keys of the whole range, when an earlier page has counted them.
  fileprivate static func page(_ content: RangeQuery.Content, known: UInt64?) -> ReplyForm {
    ReplyForm(.read) { reply, response throws(ClientError) in
      let page = try reply.page()
      response.json.beginObject()
      response.json.writeMembers(of: page, content, known: known)
      response.json.endObject()
    }
  }
}
