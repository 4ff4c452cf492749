internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes that read and write a single key.
enum KeyRoutes {
  static let all = [
    Route(
      .put, "/v1/kv/{key}",
      """
      stores the body as the value. `If-Match` and `If-None-Match`, with a revision or `*`, make \
      it conditional: a mismatch returns 412 and `current`
      """, [.lease, .timeToLive, .timeToLiveMilliseconds, .prev], body: .value, action: put),
    Route(
      .get, "/v1/kv/{key}",
      """
      returns `key`, `value`, `create_revision`, `mod_revision`, `version` and `lease`; the `ETag` \
      is `mod_revision`. `raw` or `Accept: application/octet-stream` returns only the value. 304 \
      if `If-None-Match` matches, or if a long poll (`after`) times out
      """, [.raw, .revision, .consistency, .after, .wait], action: get),
    Route(
      .delete, "/v1/kv/{key}",
      #"deletes the key: `{"deleted":1,"revision":7}`; conditions and `prev` as for PUT"#,
      [.prev], action: delete),
    Route(
      .post, "/v1/kv/{key}/add",
      """
      `{"by":5}` atomically increments an integer value (0 if absent); returns \
      `{"value":12,"revision":7}`
      """, action: add),
  ]

  private static func add(_ request: Request, _: Limits) throws(ClientError) -> Route.Action {
    .write(.add(Increment(key: request.key, amount: try request.amount())), .sum)
  }

  private static func put(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let wantsPrevious = try request.parameters.flag(.prev)
    let put = Put(
      key: request.key, value: request.body, lease: try request.lease(),
      wantsPrevious: wantsPrevious)
    if !request.parameters.isEmpty,
      let timeToLive = try request.timeToLive(
        request.parameters[.timeToLive],
        milliseconds: try request.parameters.number(.timeToLiveMilliseconds))
    {
      guard put.lease == nil, request.fields.condition == nil else {
        throw .badRequest("ttl cannot be combined with lease, If-Match or If-None-Match")
      }
      return .write(
        .putFor(put, timeToLive: timeToLive),
        wantsPrevious ? .changeWithPrevious : .change)
    }
    let renderer = wantsPrevious ? ReplyRenderer.changeWithPrevious : .change
    guard let condition = request.fields.condition else {
      return .write(.put(put), renderer)
    }
    return .write(try conditional(condition, .put(put), of: request, limits), renderer)
  }

  private static func delete(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let wantsPrevious = try request.parameters.flag(.prev)
    let delete = Delete(range: .key(request.key), wantsPrevious: wantsPrevious)
    let renderer = wantsPrevious ? ReplyRenderer.changeWithPrevious : .change
    guard let condition = request.fields.condition else {
      return .write(.delete(delete), renderer)
    }
    return .write(try conditional(condition, .delete(delete), of: request, limits), renderer)
  }

  /// Returns a transaction that runs `step` if the precondition holds, and otherwise reads the
  /// key's current state for the 412 response.
  private static func conditional(
    _ condition: KeyPrecondition, _ step: Transaction.Step, of request: Request, _ limits: Limits
  ) throws(ClientError) -> Command.Operation {
    guard !request.fields.hasUnrecognizedTag else {
      throw .badRequest("If-None-Match must be a revision or *")
    }
    if case .isNotAt(let tags) = condition, tags.count > limits.transactionOperations {
      throw .exceeds("transaction_operations", limits.transactionOperations)
    }
    let range = KeyRange.key(request.key)
    let compare =
      switch condition {
      case .exists: [Comparison(range: range, relation: .notEqual, target: .version(0))]
      case .absent: [Comparison(range: range, relation: .equal, target: .version(0))]
      case .isAt(let revision):
        [Comparison(range: range, relation: .equal, target: .modRevision(revision))]
      case .isNotAt(let revisions):
        revisions.map {
          Comparison(range: range, relation: .notEqual, target: .modRevision($0))
        }
      }
    return .transaction(
      Transaction(compare: compare, success: [step], failure: [.range(RangeQuery(range: range))]))
  }

  private static func get(_ request: Request, _: Limits) throws(ClientError) -> Route.Action {
    let revision = try request.parameters.revision(.revision)
    let wantsRaw = try request.parameters.flag(.raw)
    let query = RangeQuery(range: .key(request.key), revision: revision)
    let renderer = wantsRaw || request.fields.accepts.prefersBytes ? ReplyRenderer.value : .key
    _ = try request.duration(.wait)
    if let after = try request.parameters.revision(.after) {
      guard revision == nil, request.fields.condition == nil else {
        throw .badRequest("after cannot be combined with revision, If-Match or If-None-Match")
      }
      return .longPoll(.awaitChange(query, after: after), renderer.orNotModified)
    }
    return .submit(
      .read(query, try request.consistency()),
      request.fields.condition.map { renderer.conditioned($0) } ?? renderer)
  }
}

extension Request {
  /// Parses the amount from a body like `{"by":5}`. Defaults to 1.
  fileprivate func amount() throws(ClientError) -> Int64 {
    guard !body.isEmpty else { return 1 }
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      var amount: Int64 = 1
      try scanner.beginObject()
      while let member = try scanner.nextMember() {
        guard member == "by" else { throw .expected("only the field 'by'", at: 0) }
        amount = Int64(try scanner.readInt())
      }
      try scanner.finish()
      return amount
    } catch {
      throw .badRequest("the body is not {\"by\":N}: \(error)")
    }
  }
}

extension ReplyRenderer {
  fileprivate static let sum = ReplyRenderer(.write) { reply, response throws(ClientError) in
    let result = try reply.result()
    guard case .added(let number) = result.outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.name("value")
    response.json.value(Int(number))
    response.json.member("revision", result.revision.number)
    response.json.endObject()
  }

  /// Wraps this renderer to respond with 304 if a long poll ends without a change.
  fileprivate var orNotModified: ReplyRenderer {
    ReplyRenderer(latency) { reply, response throws(ClientError) in
      guard case .progress = reply else { return try render(reply, &response) }
      response.head.status = 304
      response.head.content = .none
    }
  }

  /// Wraps this renderer in a precondition check. A failed `If-None-Match` gives 304, and a failed
  /// `If-Match` gives 412 (RFC 9110, section 13.2.2).
  fileprivate func conditioned(_ condition: KeyPrecondition) -> ReplyRenderer {
    ReplyRenderer(latency) { reply, response throws(ClientError) in
      let current = try reply.page().items.first
      guard !condition.isSatisfied(at: current?.modRevision) else {
        return try render(reply, &response)
      }
      switch condition {
      case .exists, .isAt:
        response.reject(HTTPRejection(.conditionFailed)) { $0.member("current", current) }
      case .absent, .isNotAt:
        response.head.entityTag = current?.modRevision
        response.head.status = 304
        response.head.content = .none
      }
    }
  }

  fileprivate static let key = ReplyRenderer(.read) { reply, response throws(ClientError) in
    let item = try reply.item()
    response.head.entityTag = item.modRevision
    response.json.write(item, withValue: true)
  }

  /// Renders only the raw value.
  fileprivate static let value = ReplyRenderer(.read) { reply, response throws(ClientError) in
    let item = try reply.item()
    response.head.entityTag = item.modRevision
    response.body(item.value, .bytes)
  }

  /// Renders the result of a put or delete, conditional or not.
  static let change = ReplyRenderer(.write) { reply, response throws(ClientError) in
    try response.write(try reply.result(), withPrevious: false)
  }

  static let changeWithPrevious = ReplyRenderer(.write) { reply, response throws(ClientError) in
    try response.write(try reply.result(), withPrevious: true)
  }
}

extension ClientReply.Body {
  /// Returns the result of a single-key read, or throws if the key does not exist.
  fileprivate func item() throws(ClientError) -> KeyValue {
    guard let item = try page().items.first else { throw .noSuchKey }
    return item
  }
}

extension Response {
  fileprivate mutating func write(
    _ result: CommandResult, withPrevious: Bool
  ) throws(ClientError) {
    switch result.outcome {
    case .put(let previous): put(previous, result.revision, withPrevious)
    case .deleted(let count, let previous):
      deleted(count, previous, result.revision, withPrevious)
    case .transaction(let transaction):
      // A conditional write has exactly one result: the write, or a read of the key if the
      // precondition failed.
      switch transaction.steps.first {
      case .put(let previous)?: put(previous, result.revision, withPrevious)
      case .deleted(let count, let previous)?:
        deleted(count, previous, result.revision, withPrevious)
      case .range(let found)?:
        reject(HTTPRejection(.conditionFailed)) { $0.member("current", found.items.first) }
      case .transaction?, nil: throw .unexpectedReply
      }
    case .compacted, .session, .refused, .lease, .renewed, .added, .settled, .serviceChanged,
      .authChanged, .quotaChanged:
      throw .unexpectedReply
    }
  }

  private mutating func put(_ previous: KeyValue?, _ revision: Revision, _ withPrevious: Bool) {
    head.entityTag = revision
    json.beginObject()
    json.member("revision", revision.number)
    if withPrevious { json.member("previous", previous) }
    json.endObject()
  }

  private mutating func deleted(
    _ count: UInt64, _ previous: [KeyValue], _ revision: Revision, _ withPrevious: Bool
  ) {
    json.beginObject()
    json.member("deleted", count)
    json.member("revision", revision.number)
    if withPrevious { json.member("previous", previous) }
    json.endObject()
  }
}

extension ClientError {
  fileprivate static let noSuchKey = ClientError(
    .notFound, "the key does not exist", outcome: .notApplied, retryable: false)
  fileprivate static let conditionFailed = ClientError(
    .compareFailed, "the precondition failed; 'current' is the key's current state",
    outcome: .notApplied, retryable: false)
}
