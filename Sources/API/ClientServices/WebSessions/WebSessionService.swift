package import BinaryCodec
package import ClientProtocol
internal import Determinism

/// Creates, uses and ends web sessions. It touches only the keys of `WebSession`, with the caller's
/// permissions.
package struct WebSessionService {
  /// The result of a conditional write.
  package enum Update: Sendable {
    case written(Revision)
    case conflict(current: WebSession)
  }

  /// The result of ending sessions.
  package struct Ending: Sendable {
    package let count: Int
    package let revision: Revision
  }

  private let context: RequestContext
  private let options: WriteOptions

  package init(_ context: RequestContext, _ options: WriteOptions) {
    self.context = context
    self.options = options
  }

  /// - Parameter timeToLive: how long it lives without a use, in milliseconds.
  package func create(
    user: Bytes, value: Bytes, timeToLive: UInt64, _ completion: @escaping Completion<WebSession>
  ) {
    var options = options
    options.fingerprint = .putFor(Put(key: user, value: value), timeToLive: timeToLive)
    let grant = LeaseOperation.grant(
      id: nil, timeToLive: SessionRenewals.leaseTime(for: timeToLive))
    // Detached, so that a lease is not left behind if the request ends between the two writes.
    let calls = context.detached()
    let finish = { (result: Result<WebSession, ClientError>, unused: LeaseID?) in
      // With an idempotency key the lease belongs to the client's retry.
      if let unused, options.idempotencyKey == nil {
        calls.undo(.write(Command(.lease(.revoke(unused))).encoded()[...]))
      } else {
        calls.end()
      }
      context.adoptStamp(of: calls)
      if !context.isEnded { completion(result) }
    }
    calls.write(.lease(grant), options) { granted in
      guard case .success(let result) = granted, case .lease(let lease) = result.outcome else {
        return finish(granted.flatMap { _ in .failure(.unexpectedReply) }, nil)
      }
      guard !context.isEnded else { return finish(.failure(.deadlineExceeded), lease.id) }
      var options = options
      options.idempotencyKey = options.idempotencyKey.map { _ in
        Array("websession:\(lease.id.number)".utf8)[...]
      }
      let id = WebSession.newID(context.services.environment)
      Self.store(WebSession(id: id, user: user, value: value), lease.id, options, calls) { stored in
        // After an error nobody knows the ID, even if the keys were written.
        finish(stored, (try? stored.get()) == nil || context.isEnded ? lease.id : nil)
      }
    }
  }

  /// The write reads its own key, so that the remembered result gives a retry the first ID.
  private static func store(
    _ session: WebSession, _ lease: LeaseID, _ options: WriteOptions, _ context: RequestContext,
    _ completion: @escaping Completion<WebSession>
  ) {
    let puts = zip(session.keys, [session.value, session.user, []]).map {
      Transaction.Step.put(Put(key: $0, value: $1, lease: lease))
    }
    let read = Transaction.Step.range(RangeQuery(range: .key(session.key), content: .keysOnly))
    let transaction = Transaction(compare: [], success: puts + [read], failure: [])
    context.write(.transaction(transaction), options) { written in
      completion(
        written.flatMap { result in
          guard case .transaction(let done) = result.outcome,
            case .range(let page)? = done.steps.last, let key = page.items.first?.key
          else { return .failure(.unexpectedReply) }
          return .success(
            WebSession(
              id: key.suffix(WebSession.idLength), user: session.user, value: session.value,
              revision: result.revision))
        })
    }
  }

  /// Counts as a use.
  package func read(_ id: Bytes, _ completion: @escaping Completion<WebSession>) {
    use(id, completion) { session, _ in completion(.success(session)) }
  }

  /// Replaces the value; counts as a use.
  /// - Parameter expected: only if this is still the session's revision.
  package func update(
    _ id: Bytes, value: Bytes, ifRevision expected: Revision?,
    _ completion: @escaping Completion<Update>
  ) {
    use(id, completion) { session, lease in
      let key = KeyRange.key(session.key)
      let target = expected.map { Comparison.Target.modRevision($0) } ?? .lease(lease.number)
      let transaction = Transaction(
        compare: [Comparison(range: key, relation: .equal, target: target)],
        success: [.put(Put(key: session.key, value: value, lease: lease))],
        failure: [.range(RangeQuery(range: key))])
      context.write(.transaction(transaction), options) { written in
        completion(
          written.flatMap { result in
            guard case .transaction(let done) = result.outcome else {
              return .failure(.unexpectedReply)
            }
            guard !done.succeeded else { return .success(.written(result.revision)) }
            guard case .range(let page)? = done.steps.first, let item = page.items.first else {
              return .failure(.noSuchSession)
            }
            var current = session
            (current.value, current.revision) = (item.value, item.modRevision)
            return .success(.conflict(current: current))
          })
      }
    }
  }

  /// Logs out.
  package func end(_ id: Bytes, _ completion: @escaping Completion<Ending>) {
    find(id, completion) { _, lease in
      context.write(.lease(.revoke(lease)), options) { result in
        completion(result.map { Ending(count: 1, revision: $0.revision) })
      }
    }
  }

  /// Ends all sessions of a user: in one revision, unless there are very many.
  package func endAll(of user: Bytes, _ completion: @escaping Completion<Ending>) {
    endAll(of: user, after: 0, completion)
  }

  private func endAll(of user: Bytes, after ended: Int, _ completion: @escaping Completion<Ending>)
  {
    let failed: Completion<Ending> = { result in
      completion(result.mapError { ended == 0 ? $0 : .partlyEnded(ended, cause: $0) })
    }
    let query = RangeQuery(
      range: WebSession.index(of: user), content: .keysOnly, limit: Limits.sessionsEndedAtOnce)
    context.step(.read(query, .linearizable), failed) { reply throws(ClientError) in
      let page = try reply.page()
      let deletes = page.items
        .flatMap { WebSession(id: $0.key.suffix(WebSession.idLength), user: user).keys }
        .map { Transaction.Step.delete(Delete(range: .key($0))) }
      context.write(.transaction(Transaction(compare: [], success: deletes, failure: []))) {
        let count = ended + page.items.count
        if page.more, case .success = $0 { return endAll(of: user, after: count, completion) }
        failed($0.map { Ending(count: count, revision: $0.revision) })
      }
    }
  }

  private func find<Value>(
    _ id: Bytes, _ completion: @escaping Completion<Value>,
    then next: @escaping (WebSession, LeaseID) -> Void
  ) {
    guard WebSession.isID(id) else { return completion(.failure(.noSuchSession)) }
    let named = WebSession(id: id, user: [])
    context.step(.examine(.keys(named.keys), .linearizable), completion) {
      reply throws(ClientError) in
      guard case .found(.keys(let found)) = reply else { throw .unexpectedReply }
      guard let item = found.items.first, item.key == named.key, let lease = item.lease else {
        throw .noSuchSession
      }
      let user = found.items.dropFirst().first?.value ?? []
      next(WebSession(id: id, user: user, value: item.value, revision: item.modRevision), lease)
    }
  }

  /// Renews before it goes on, so that a use that was acknowledged is not lost.
  private func use<Value>(
    _ id: Bytes, _ completion: @escaping Completion<Value>,
    then next: @escaping (WebSession, LeaseID) -> Void
  ) {
    find(id, completion) { session, lease in
      let (services, now) = (context.services, context.now)
      guard services.sessionRenewals.isDue(lease, at: now) else { return next(session, lease) }
      context.step(.write(Command(.lease(.renew([lease]))).encoded()[...]), completion) {
        reply throws(ClientError) in
        guard case .renewed(let times) = try reply.result().outcome else { throw .unexpectedReply }
        guard let leaseTime = times.first, leaseTime > 0 else { throw .noSuchSession }
        services.sessionRenewals.note(lease, leaseTime: leaseTime, at: now)
        next(session, lease)
      }
    }
  }
}

extension ClientError {
  fileprivate static let noSuchSession = ClientError(
    .notFound, "the session does not exist or has expired; create a new one", outcome: .notApplied,
    retryable: false)

  fileprivate static func partlyEnded(_ count: Int, cause: ClientError) -> ClientError {
    ClientError(
      cause.code,
      "\(cause.message); \(count) sessions were deleted before the error; repeat the request "
        + "to delete the rest",
      outcome: .unknown, retryable: cause.retryable, leader: cause.leader, cause: cause.cause)
  }
}
