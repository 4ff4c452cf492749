internal import AdminJSON
internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText
internal import RaftTypes

/// The route that lists who changed keys, and when.
enum HistoryRoutes {
  static let all = [list]

  private static let list = Route(
    .get, "/v1/history",
    "lists the puts and deletions of a `key`, `prefix` or range, newest first, with time and user",
    [.historyKey, .prefix, .start, .end, .newestRevision, .itemLimit, .cursor, .consistency]
  ) { request, limits throws(ClientError) in
    let parameters = request.parameters
    let limit = try parameters.number(.itemLimit, atMost: limits.maxPageItems)
    var query = KeyHistoryQuery(
      range: try WatchRoutes.range(of: request), limit: limit ?? limits.pageItems)
    query.revision = try parameters.revision(.newestRevision)
    guard query.revision != Revision(0) else { throw .badRequest("revision must be at least 1") }
    if let text = parameters[.cursor] {
      let cursor = try PageCursor(text: text)
      (query.revision, query.after) = (cursor.revision, cursor.lastKey)
    }
    return .submit(.examine(.history(query), try request.consistency()), .history)
  }
}

extension QueryParameter {
  fileprivate static let historyKey = QueryParameter("key", "the key whose changes to list")
  fileprivate static let newestRevision = QueryParameter("revision", "omit newer changes")
}

extension ReplyRenderer {
  fileprivate static let history = ReplyRenderer(.read) { reply, response throws(ClientError) in
    guard case .found(.history(let page)) = reply else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("compacted", page.compacted.number)
    response.json.member("partial", page.isPartial)
    response.json.member("more", page.more)
    if page.more, let last = page.entries.last?.item {
      let cursor = PageCursor(revision: last.modRevision, count: 0, lastKey: last.key)
      response.json.name("cursor")
      response.json.value(text: cursor.text[...])
    }
    response.json.name("changes")
    response.json.beginArray()
    for entry in page.entries { response.json.write(entry) }
    response.json.endArray()
    response.json.endObject()
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ entry: KeyHistoryEntry) {
    beginObject()
    member("type", entry.isDeletion ? "delete" : "put")
    writeMembers(of: entry.item, withValue: !entry.isDeletion)
    if let time = entry.time { member("time_ms", time.milliseconds) }
    writeMembers(of: entry.author)
    endObject()
  }
}
