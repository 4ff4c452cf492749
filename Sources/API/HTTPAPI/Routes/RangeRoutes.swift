internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes that read and delete key ranges.
enum RangeRoutes {
  private static let range: [QueryParameter] = [.prefix, .start, .end]

  static let all = [
    Route(
      .get, "/v1/kv", "lists keys, one page at a time",
      [.keys] + range + [
        .itemLimit, .cursor, .byteLimit, .keysOnly, .countOnly, .order, .revision, .consistency,
      ], action: read),
    Route(
      .delete, "/v1/kv",
      "deletes a `prefix`, the range from `start` to `end`, or `all` keys",
      range + [.all, .prev], action: delete),
  ]

  private static func read(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let parameters = request.parameters
    let keys = parameters.all(.keys)
    guard keys.isEmpty else { return try read(keys, request) }
    var query = RangeQuery(range: try request.range() ?? .all)
    query.revision = try parameters.revision(.revision)
    query.order = try request.order()
    query.limit =
      try parameters.number(.itemLimit, atMost: limits.maxPageItems) ?? limits.pageItems
    query.maxBytes =
      try parameters.number(.byteLimit, atMost: limits.maxPageBytes) ?? limits.pageBytes
    if try parameters.flag(.keysOnly) { query.content = .keysOnly }
    if try parameters.flag(.countOnly) { query.content = .countOnly }
    var knownCount: UInt64?
    if let text = parameters[.cursor] {
      let cursor = try PageCursor(text: text)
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
      knownCount = cursor.count
    }
    return .submit(
      .read(query, try request.consistency()), .page(query.content, knownCount: knownCount))
  }

  /// Reads individually listed keys at a single revision.
  private static func read(
    _ keys: [Bytes], _ request: Request
  ) throws(ClientError) -> Route.Action {
    let allowed: [QueryParameter] = [.keys, .consistency, .timeout]
    guard request.parameters.names.allSatisfy({ name in allowed.contains { $0.name == name } })
    else { throw .badRequest("key can be combined only with consistency and timeout_ms") }
    guard !keys.contains([]) else { throw .badRequest("a key must not be empty") }
    return .submit(.examine(.keys(keys), try request.consistency()), .listedKeys)
  }

  private static func delete(_ request: Request, _: Limits) throws(ClientError) -> Route.Action {
    let range = try request.range() ?? .all
    switch (range == .all, try request.parameters.flag(.all)) {
    case (true, true), (false, false): break
    case (true, false):
      throw .badRequest("this would delete every key: add all=true to confirm, or specify a prefix")
    case (false, true): throw .badRequest("specify all=true, or a key range, not both")
    }
    request.hasEmptyPrefixOrStart = range != .all && request.parameters[.start]?.isEmpty == true
    let wantsPrevious = try request.parameters.flag(.prev)
    let delete = Delete(range: range, wantsPrevious: wantsPrevious)
    return .write(.delete(delete), wantsPrevious ? .changeWithPrevious : .change)
  }
}

extension ReplyRenderer {
  fileprivate static let listedKeys = ReplyRenderer(.read) { reply, response throws(ClientError) in
    guard case .found(.keys(let found)) = reply else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.writeMembers(of: found, .keysAndValues)
    response.json.endObject()
  }

  /// - Parameter knownCount: The number of keys in the whole range, if an earlier page counted
  ///   them.
  fileprivate static func page(_ content: RangeQuery.Content, knownCount: UInt64?) -> ReplyRenderer
  {
    ReplyRenderer(.read) { reply, response throws(ClientError) in
      let page = try reply.page()
      response.json.beginObject()
      response.json.writeMembers(of: page, content, knownCount: knownCount)
      response.json.endObject()
    }
  }
}
