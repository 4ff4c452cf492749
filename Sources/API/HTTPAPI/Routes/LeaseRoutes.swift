internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Promises with an end, and writes that are done once.
enum LeaseRoutes {
  static let all = leases + operations

  private static let leases = [
    Route(
      .post, "/v1/leases",
      #"`{"ttl":"10s"}` grants a lease; returns `{"lease":4711,"ttl_ms":10000}`"#
    ) { request, limits throws(ClientError) in
      let wish = try LeaseWish(request.body, taking: [.ttl], limits)
      return .write(.lease(.grant(id: nil, timeToLive: wish.timeToLive)), .lease)
    },
    Route(
      .post, "/v1/leases/renew",
      """
      `{"leases":[4711,4712]}` renews several; returns `{"ttl_ms":[10000,0]}`, 0 meaning expired \
      or revoked
      """
    ) { request, _ throws(ClientError) in
      .write(.lease(.renew(try LeaseWish.list(request.body))), .renewedAll)
    },
    Route(
      .post, "/v1/leases/{id}/renew", "renews the lease (keepalive); 404 if expired or revoked"
    ) { request, _ throws(ClientError) in
      let lease = try request.namedLease()
      return .write(.lease(.renew([lease])), .renewed(lease))
    },
    Route(
      .get, "/v1/leases/{id}",
      """
      returns `lease`, `ttl_ms`, `left_ms` and up to 1,000 `keys`; while `more` is true, continue \
      with `after`
      """, [.afterKey, .timeToLiveOnly, .consistency]
    ) { request, limits throws(ClientError) in
      let lease = try request.namedLease()
      if try request.parameters.flag(.timeToLiveOnly) {
        let consistency = try request.consistency()
        return try request.serve(limits) {
          $0.readTimeToLive(of: lease, consistency, $1)
        } render: { lease, response in
          response.json.write(lease)
        }
      }
      return .ask(
        .examine(
          .lease(lease, keysAfter: request.parameters[.afterKey] ?? []), try request.consistency()),
        .finding)
    },
    Route(.delete, "/v1/leases/{id}", "revokes the lease and deletes its keys") {
      request, _ throws(ClientError) in
      .write(.lease(.revoke(try request.namedLease())), .lease)
    },
    Route(
      .get, "/v1/leases", "lists up to 1,000 leases; continue with `after`",
      [.afterLease, .consistency]
    ) { request, _ throws(ClientError) in
      let after = try request.parameters.number(.afterLease).map { LeaseID($0) }
      return .ask(.examine(.leases(after: after), try request.consistency()), .finding)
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
      return .ask(
        .examine(.operation(request.key, sentAgo: ago), try request.consistency()), .finding)
    },
    Route(
      .post, "/v1/operations/{name}",
      "like GET, but settles an unknown outcome: the write is rejected if it arrives later",
      [.sentAgo]
    ) { request, _ throws(ClientError) in
      let ago = try request.parameters.number(.sentAgo) ?? 0
      // Settling is idempotent by itself, and below level 4 the store would record the name twice.
      if request.fields.reservations?.name == request.key {
        request.fields.reservations?.name = nil
      }
      return .write(.settle(request.key, sentAgo: ago), .settled)
    },
  ]
}

extension Parameter {
  fileprivate static let afterKey = Parameter("after", "continue after this key")
  fileprivate static let timeToLiveOnly = Parameter(
    "ttl_only", "omit the keys; needs no permission on them")
  fileprivate static let afterLease = Parameter(
    "after", "continue after this lease")
}

extension Request {
  fileprivate func namedLease() throws(ClientError) -> LeaseID {
    guard let number = Decimal.read(key), number > 0 else {
      throw .badRequest("the path needs a lease ID, such as /v1/leases/4711")
    }
    return LeaseID(number)
  }
}

extension ReplyForm {
  fileprivate static let lease = ReplyForm(.write) { reply, response throws(ClientError) in
    guard case .lease(let lease) = try reply.result().outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("lease", lease.id.number)
    response.json.member("ttl_ms", lease.timeToLive)
    response.json.endObject()
  }

  fileprivate static func renewed(_ lease: LeaseID) -> ReplyForm {
    ReplyForm(.write) { reply, response throws(ClientError) in
      guard case .renewed(let times) = try reply.result().outcome else { throw .unexpectedReply }
      guard let time = times.first, time > 0 else { throw ClientError(.leaseNotFound(lease)) }
      response.json.beginObject()
      response.json.member("lease", lease.number)
      response.json.member("ttl_ms", time)
      response.json.endObject()
    }
  }

  fileprivate static let renewedAll = ReplyForm(.write) { reply, response throws(ClientError) in
    guard case .renewed(let times) = try reply.result().outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.name("ttl_ms")
    response.json.beginArray()
    for time in times { response.json.value(time) }
    response.json.endArray()
    response.json.endObject()
  }

  fileprivate static let settled = ReplyForm(.write) { reply, response throws(ClientError) in
    guard case .settled(let fate) = try reply.result().outcome else { throw .unexpectedReply }
    response.json.write(fate)
  }

  fileprivate static let finding = ReplyForm(.read) { reply, response throws(ClientError) in
    guard case .found(let finding) = reply else { throw .unexpectedReply }
    switch finding {
    case .lease(let lease, let more): response.json.write(lease, moreKeys: more)
    case .operation(let fate): response.json.write(fate)
    case .keys, .moment, .rights: throw .unexpectedReply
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
  /// - Parameter more: nil: its keys are not shown.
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

  fileprivate mutating func write(_ fate: OperationFate) {
    beginObject()
    switch fate {
    case .applied(let revision):
      member("outcome", "applied")
      member("revision", revision.number)
    case .notApplied: member("outcome", "not_applied")
    case .unknown: member("outcome", "unknown")
    case .forgotten: member("outcome", "forgotten")
    }
    endObject()
  }

  /// A key on its own: its text, or `{"key_b64":…}` when it is none.
  private mutating func value(key: Bytes) {
    beginObject()
    member("key", data: key)
    endObject()
  }
}
