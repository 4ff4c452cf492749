internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes for leases and idempotent writes.
enum LeaseRoutes {
  static let all = leases + operations

  private static let leases = [
    Route(
      .post, "/v1/leases",
      #"`{"ttl":"10s"}` grants a lease; returns `{"lease":4711,"ttl_ms":10000}`"#
    ) { request, limits throws(ClientError) in
      let body = try LeaseRequestBody(of: request, allowing: [.ttl], limits)
      return .write(.lease(.grant(id: nil, timeToLive: body.timeToLive)), .lease)
    },
    Route(
      .post, "/v1/leases/renew",
      """
      `{"leases":[4711,4712]}` renews several; returns `{"ttl_ms":[10000,0]}`, 0 meaning expired \
      or revoked
      """
    ) { request, _ throws(ClientError) in
      .write(.lease(.renew(try LeaseRequestBody.parseLeaseIDs(request.body))), .renewedAll)
    },
    Route(
      .post, "/v1/leases/{id}/renew", "renews the lease (keepalive); 404 if expired or revoked"
    ) { request, _ throws(ClientError) in
      let lease = try request.leaseIDInPath()
      return .write(.lease(.renew([lease])), .renewed(lease))
    },
    Route(
      .get, "/v1/leases/{id}",
      """
      returns `lease`, `ttl_ms`, `left_ms` and up to 1,000 `keys`; while `more` is true, continue \
      with `after`
      """, [.afterKey, .timeToLiveOnly, .consistency]
    ) { request, limits throws(ClientError) in
      let lease = try request.leaseIDInPath()
      if try request.parameters.flag(.timeToLiveOnly) {
        let consistency = try request.consistency()
        return try request.serve(limits) {
          $0.readTimeToLive(of: lease, consistency, $1)
        } render: { lease, response in
          response.json.write(lease)
        }
      }
      return .submit(
        .examine(
          .lease(lease, keysAfter: request.parameters[.afterKey] ?? []), try request.consistency()),
        .queryResult)
    },
    Route(.delete, "/v1/leases/{id}", "revokes the lease and deletes its keys") {
      request, _ throws(ClientError) in
      .write(.lease(.revoke(try request.leaseIDInPath())), .lease)
    },
    Route(
      .get, "/v1/leases", "lists up to 1,000 leases; continue with `after`",
      [.afterLease, .consistency]
    ) { request, _ throws(ClientError) in
      let after = try request.parameters.number(.afterLease).map { LeaseID($0) }
      return .submit(.examine(.leases(after: after), try request.consistency()), .queryResult)
    },
  ]

  private static let operations = [
    Route(
      .get, "/v1/operations/{name}",
      """
      returns the `outcome` of the write with that `Idempotency-Key`: `applied`, `not_applied`, \
      `unknown` or `forgotten`
      """, [.sentAgo, .consistency]
    ) { request, _ throws(ClientError) in
      let ago = try request.parameters.number(.sentAgo) ?? 0
      return .submit(
        .examine(.operation(request.key, sentAgo: ago), try request.consistency()), .queryResult)
    },
    Route(
      .post, "/v1/operations/{name}",
      "like GET, but settles an unknown outcome: the write is rejected if it arrives later",
      [.sentAgo]
    ) { request, _ throws(ClientError) in
      let ago = try request.parameters.number(.sentAgo) ?? 0
      // Ignore the `Idempotency-Key` header if it repeats the idempotency key named in the URL
      // path. This request is idempotent without the header.
      if request.fields.options?.idempotencyKey == request.key {
        request.fields.options?.idempotencyKey = nil
      }
      return .write(.settle(request.key, sentAgo: ago), .settled)
    },
  ]
}

extension QueryParameter {
  fileprivate static let afterKey = QueryParameter("after", "continue after this key")
  fileprivate static let timeToLiveOnly = QueryParameter(
    "ttl_only", "omit the keys; needs no permission on them")
  fileprivate static let afterLease = QueryParameter(
    "after", "continue after this lease")
}

extension Request {
  fileprivate func leaseIDInPath() throws(ClientError) -> LeaseID {
    guard let number = DecimalParser.read(key), number > 0 else {
      throw .badRequest("the path needs a lease ID, such as /v1/leases/4711")
    }
    return LeaseID(number)
  }
}

extension ReplyRenderer {
  fileprivate static let lease = ReplyRenderer(.write) { reply, response throws(ClientError) in
    guard case .lease(let lease) = try reply.result().outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("lease", lease.id.number)
    response.json.member("ttl_ms", lease.timeToLive)
    response.json.endObject()
  }

  fileprivate static func renewed(_ lease: LeaseID) -> ReplyRenderer {
    ReplyRenderer(.write) { reply, response throws(ClientError) in
      guard case .renewed(let ttls) = try reply.result().outcome else { throw .unexpectedReply }
      guard let ttl = ttls.first, ttl > 0 else { throw ClientError(.leaseNotFound(lease)) }
      response.json.beginObject()
      response.json.member("lease", lease.number)
      response.json.member("ttl_ms", ttl)
      response.json.endObject()
    }
  }

  fileprivate static let renewedAll = ReplyRenderer(.write) { reply, response throws(ClientError) in
    guard case .renewed(let ttls) = try reply.result().outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.name("ttl_ms")
    response.json.beginArray()
    for ttl in ttls { response.json.value(ttl) }
    response.json.endArray()
    response.json.endObject()
  }

  fileprivate static let settled = ReplyRenderer(.write) { reply, response throws(ClientError) in
    guard case .settled(let status) = try reply.result().outcome else { throw .unexpectedReply }
    response.json.write(status)
  }

  fileprivate static let queryResult = ReplyRenderer(.read) { reply, response throws(ClientError) in
    guard case .found(let queryResult) = reply else { throw .unexpectedReply }
    switch queryResult {
    case .lease(let lease, let more): response.json.write(lease, moreKeys: more)
    case .operation(let status): response.json.write(status)
    case .keys, .moment, .history, .auth: throw .unexpectedReply
    case .leases(let leases, let more):
      response.json.beginObject()
      response.json.member("more", more)
      response.json.name("leases")
      response.json.beginArray()
      for lease in leases { response.json.write(lease) }
      response.json.endArray()
      response.json.endObject()
    }
  }
}

extension JSONWriter {
  /// - Parameter more: Whether more keys follow, or nil to omit the keys.
  fileprivate mutating func write(_ lease: LeaseView, moreKeys more: Bool? = nil) {
    beginObject()
    member("lease", lease.id.number)
    member("ttl_ms", lease.timeToLive)
    member("left_ms", lease.left)
    if let more {
      name("keys")
      beginArray()
      for key in lease.keys { value(key: key) }
      endArray()
      member("more", more)
    }
    endObject()
  }

  fileprivate mutating func write(_ status: IdempotentWriteStatus) {
    beginObject()
    switch status {
    case .applied(let revision):
      member("outcome", "applied")
      member("revision", revision.number)
    case .notApplied: member("outcome", "not_applied")
    case .unknown: member("outcome", "unknown")
    case .forgotten: member("outcome", "forgotten")
    }
    endObject()
  }

  /// Writes `{"key":…}`, or `{"key_b64":…}` if the key is not valid text.
  private mutating func value(key: Bytes) {
    beginObject()
    member("key", data: key)
    endObject()
  }
}
