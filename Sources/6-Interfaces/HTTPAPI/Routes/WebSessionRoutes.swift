internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// What an application keeps of a visitor between two requests, shared by all its instances.
///
/// A session is a key with a lease. The keys beside it have the same lease: one tells whose it is,
/// and one is found by the user, for whoever ends all sessions of somebody.
enum WebSessionRoutes {
  private static let root = "/v1/websessions"

  static let all = [
    Route(
      .post, root,
      """
      `{"ttl":"30m","user":"ann","value":"…"}`: a new session, all of it optional; its `id` is for \
      a cookie, and cannot be guessed
      """, asks: create),
    Route(
      .get, root + "/{id}",
      """
      `id`, `user`, `value` and `revision`; counts as a use: the session ends when nobody has used \
      it for its `ttl`
      """, asks: read),
    Route(
      .put, root + "/{id}",
      #"`{"value":"…"}`: replaces the value; with `If-Match: REVISION` only if nobody else did"#,
      conditions: true, asks: change),
    Route(.delete, root + "/{id}", "ends it: log out", asks: end),
    Route(
      .delete, root, #"ends every session of a `user`: `{"ended":3,"revision":9}`"#, [.user],
      asks: endAll),
  ]

  // MARK: Begin

  private static func create(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Question {
    let wish = try LeaseWish(
      request.body, taking: [.ttl, .user, .value], timeToLive: Limits.sessionMilliseconds,
      limits)
    let grant = Command.Operation.lease(.grant(id: nil, timeToLive: SessionUses.lease(wish)))
    // What was asked for is its fingerprint, and not only the lease.
    let asked = Put(key: wish.user, value: wish.value)
    let named = request.operationKey(of: .putFor(asked, timeToLive: wish.timeToLive))
    let command = Command(grant, key: named, lock: request.fields.reservations?.lock)
    let first = SteppedAnswer.Step.ask(.write(command.encoded()[...])) {
      reply throws(ClientError) in
      guard case .lease(let lease) = try reply.result().outcome else { throw .unexpectedReply }
      let session = WebSession(id: WebSession.newID(), user: wish.user)
      return .ask(.command(session.creation(wish.value, lease.id, once: named != nil))) {
        _ throws(ClientError) in
        .answer(.created(session, wish.timeToLive))
      }
    }
    return .run { SteppedAnswer(request, on: $0, first) }
  }

  // MARK: Use

  private static func read(_ request: Request, _: Limits) throws(ClientError) -> Route.Question {
    let session = try WebSession(request.key)
    return .run { server in
      SteppedAnswer(
        request, on: server,
        session.look { found in
          guard server.sessionUses.isDue(found.lease) else { return .answer(.session(found)) }
          // Once in a while, and before the answer: a use that was answered is not lost.
          let renewal = Command.Operation.lease(.renew([found.lease]))
          return .ask(.command(renewal)) { reply throws(ClientError) in
            guard case .renewed(let times) = try reply.result().outcome else {
              throw .unexpectedReply
            }
            guard let time = times.first, time > 0 else { throw .noSuchSession }
            server.sessionUses.note(found.lease, time)
            return .answer(.session(found))
          }
        })
    }
  }

  private static func change(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Question {
    let session = try WebSession(request.key)
    let value = try LeaseWish(request.body, taking: [.value], limits).value
    let wanted: Revision?
    switch request.fields.condition {
    case nil, .exists: wanted = nil
    case .isAt(let revision): wanted = revision
    case .absent, .isNotAt:
      throw .badRequest("a session is changed with If-Match: REVISION, or without a condition")
    }
    let first = session.look { found in
      let key = KeyRange.key(session.key)
      // Another session cannot have taken its place: an id comes once.
      let target = wanted.map { Comparison.Target.modRevision($0) } ?? .lease(found.lease.number)
      let put = Command.Operation.transaction(
        Transaction(
          compare: [Comparison(range: key, relation: .equal, target: target)],
          success: [.put(Put(key: session.key, value: value, lease: found.lease))],
          failure: [.range(RangeQuery(range: key))]))
      return .ask(request.command(put)) { _ in .answer(.changed(found.session)) }
    }
    return .run { SteppedAnswer(request, on: $0, first) }
  }

  // MARK: End

  private static func end(_ request: Request, _: Limits) throws(ClientError) -> Route.Question {
    let first = try WebSession(request.key).look { found in
      .ask(request.command(.lease(.revoke(found.lease)))) { _ in .answer(.ended(1)) }
    }
    return .run { SteppedAnswer(request, on: $0, first) }
  }

  private static func endAll(_ request: Request, _: Limits) throws(ClientError) -> Route.Question {
    guard let user = request.parameters[.user], !user.isEmpty else {
      throw .badRequest("say whose sessions should end: user=NAME")
    }
    let first = endSome(of: user, ended: 0, request)
    return .run { SteppedAnswer(request, on: $0, first) }
  }

  /// All of them in one revision, unless there are very many.
  private static func endSome(
    of user: Bytes, ended: Int, _ request: Request
  ) -> SteppedAnswer.Step {
    let query = RangeQuery(
      range: WebSession.sessions(of: user), content: .keysOnly, limit: Limits.sessionsEndedAtOnce)
    return .ask(.read(query, .linearizable)) { reply throws(ClientError) in
      let page = try reply.page()
      let steps = page.items.flatMap { item in
        let session = WebSession(id: item.key.suffix(WebSession.idLength), user: user)
        return session.keys.map { Transaction.Step.delete(Delete(range: .key($0))) }
      }
      let ending = Transaction(compare: [], success: steps, failure: [])
      return .ask(.command(.transaction(ending))) { reply throws(ClientError) in
        // After a rejection the next page would be the same one again.
        _ = try reply.result()
        let count = ended + page.items.count
        guard page.more else { return .answer(.ended(count)) }
        return .partlyApplied(
          "\(count) sessions were ended before that: repeat the request to end the others",
          then: endSome(of: user, ended: count, request))
      }
    }
  }
}

extension Parameter {
  fileprivate static let user = Parameter("user", "whose sessions")
}

extension ReplyForm {
  fileprivate static func created(_ session: WebSession, _ timeToLive: UInt64) -> ReplyForm {
    ReplyForm(.write) { reply, response throws(ClientError) in
      let result = try reply.result()
      guard case .transaction(let done) = result.outcome else { throw .unexpectedReply }
      var (id, revision) = (session.id, result.revision)
      // The request came before: the session is the one of then.
      if !done.succeeded, case .range(let first)? = done.steps.first, let item = first.items.first {
        (id, revision) = (item.value, item.createRevision)
      }
      response.json.beginObject()
      response.json.member("id", data: id)
      response.json.member("revision", revision.number)
      response.json.member("ttl_ms", timeToLive)
      response.json.endObject()
    }
  }

  fileprivate static func session(_ found: WebSession.Found) -> ReplyForm {
    ReplyForm(.read) { _, response throws(ClientError) in
      response.head.entityTag = found.item.modRevision
      response.json.write(found.session, found.item)
    }
  }

  /// That the value was replaced, or what somebody else has made of it.
  fileprivate static func changed(_ session: WebSession) -> ReplyForm {
    ReplyForm(.write) { reply, response throws(ClientError) in
      guard case .transaction(let done) = try reply.result().outcome else { throw .unexpectedReply }
      guard !done.succeeded else { return try ReplyForm.change.render(reply, &response) }
      guard case .range(let found)? = done.steps.first, let item = found.items.first else {
        throw .noSuchSession
      }
      response.refuse(Refusal(.sessionChanged)) { json in
        json.name("current")
        json.write(session, item)
      }
    }
  }

  fileprivate static func ended(_ count: Int) -> ReplyForm {
    ReplyForm(.write) { reply, response throws(ClientError) in
      let revision = try reply.result().revision
      response.json.beginObject()
      response.json.member("ended", UInt64(count))
      response.json.member("revision", revision.number)
      response.json.endObject()
    }
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ session: WebSession, _ item: KeyValue) {
    beginObject()
    member("id", data: session.id)
    member("user", data: session.user)
    member("value", data: item.value)
    member("revision", item.modRevision.number)
    endObject()
  }
}

extension ClientError {
  fileprivate static let sessionChanged = ClientError(
    .compareFailed, "somebody else has changed the session; 'current' is what it is now",
    outcome: .notApplied, retryable: false)
}
