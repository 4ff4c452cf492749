public import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Reads a key, at `revision` if one is given. Returns nil if the key does not exist.
  public func get(
    _ key: Bytes, revision: Revision? = nil, consistency: Consistency = .linearizable
  ) async throws(ClientError) -> KeyValue? {
    var target = URLBuilder("/v1/kv", key: key)
    if let revision { target.add("revision", revision.number) }
    target.add(consistency)
    do {
      return try await perform(HTTPRequest(.get, target.text), .read) {
        reply throws(ReplyDecodingError) in
        try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
          try JSONReplyParser.keyValue(&scanner)
        }
      }
    } catch let error where error.code == .notFound {
      return nil
    }
  }

  /// Reads a key given as text or any other `Storable` value.
  @_disfavoredOverload
  public func get(
    _ key: some Storable, revision: Revision? = nil, consistency: Consistency = .linearizable
  ) async throws(ClientError) -> KeyValue? {
    try await get(key.storedBytes, revision: revision, consistency: consistency)
  }

  /// Reads one page of a range. The server may return less than `limit` and `maxBytes` allow, so
  /// check `more`.
  public func page(
    _ query: RangeQuery, consistency: Consistency = .linearizable
  ) async throws(ClientError) -> RangeResult {
    try await page(query, from: nil, consistency).result
  }

  /// - Parameter cursor: the cursor returned with the previous page. With a cursor, the server
  ///   continues without counting the keys in the range again. Counting would take a full scan for
  ///   every page.
  func page(
    _ query: RangeQuery, from cursor: Bytes?, _ consistency: Consistency
  ) async throws(ClientError) -> RangePage {
    var target = URLBuilder("/v1/kv")
    if let cursor {
      target.add(query.range)
      target.add("cursor", bytes: cursor)
    } else {
      target.add(query.range.following(query.after, query.order))
    }
    if let revision = query.revision { target.add("revision", revision.number) }
    if query.order == .descending { target.add("order", "descending") }
    switch query.content {
    case .keysAndValues: break
    case .keysOnly: target.add("keys_only", "true")
    case .countOnly: target.add("count_only", "true")
    }
    if let limit = query.limit { target.add("limit", UInt64(limit)) }
    if let bytes = query.maxBytes { target.add("max_bytes", UInt64(bytes)) }
    target.add(consistency)
    return try await perform(HTTPRequest(.get, target.text), .read) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.page(&scanner)
      }
    }
  }

  /// Returns a sequence of all keys in a range. Pages are fetched on demand during iteration, and
  /// all are read at the revision of the first page.
  public func range(
    _ query: RangeQuery, consistency: Consistency = .linearizable
  ) -> RangeSequence {
    RangeSequence(client: self, query: query, consistency: consistency)
  }
}

/// The key-value pairs of a range, as returned by `KeyValueClient.range`. Every new iterator reads
/// the range from the server again.
public struct RangeSequence: AsyncSequence, Sendable {
  /// One key with its value and revisions.
  public typealias Element = KeyValue
  /// The error that iteration can throw. Items delivered before it remain valid.
  public typealias Failure = ClientError

  let client: KeyValueClient
  let query: RangeQuery
  let consistency: Consistency

  /// Starts at the first page; nothing is fetched before the first `next`.
  public func makeAsyncIterator() -> Iterator {
    Iterator(client: client, query: query, consistency: consistency)
  }

  /// Buffers one page and fetches the next on demand. Not thread-safe: iterate from a single task.
  public struct Iterator: AsyncIteratorProtocol {
    let client: KeyValueClient
    var query: RangeQuery
    let consistency: Consistency
    private var page: [KeyValue] = []
    private var cursor: Bytes?
    private var next = 0
    /// The number of items left to fetch, or nil if there is no limit.
    private var remaining: UInt32?
    private var isDone = false

    init(client: KeyValueClient, query: RangeQuery, consistency: Consistency) {
      self.client = client
      self.query = query
      self.consistency = consistency
      remaining = query.limit
    }

    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async throws(ClientError) -> KeyValue? {
      while next == page.count {
        guard !isDone, remaining != 0 else { return nil }
        query.limit = Swift.min(remaining ?? Limits.pageItems, Limits.pageItems)
        accept(try await client.page(query, from: cursor, consistency))
      }
      defer { next += 1 }
      return page[next]
    }

    private mutating func accept(_ response: RangePage) {
      let result = response.result
      page = result.items
      cursor = response.cursor
      next = 0
      // Read all later pages at the first page's revision, so that together they form a consistent
      // view.
      query.revision = query.revision ?? result.readRevision
      query.after = page.last?.key
      isDone = !result.more || page.isEmpty
      if let wanted = remaining {
        remaining = wanted - Swift.min(wanted, UInt32(clamping: page.count))
      }
    }
  }
}
