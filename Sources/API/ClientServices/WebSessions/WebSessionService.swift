package import BinaryCodec
package import ClientProtocol
internal import Determinism

/// Creates, uses and ends web sessions. It touches only the keys of `WebSession`, with the caller's
/// permissions.
package struct WebSessionService {
  /// The result of a conditional write.
  package enum UpdateResult: Sendable {
    case written(Revision)
    case conflict(current: WebSession)
  }

  /// The result of ending sessions.
  package struct DeletionResult: Sendable {
    package let count: Int
    package let revision: Revision
  }

  private let context: RequestContext
  private let options: WriteOptions
  private let prefix: Bytes

  /// - Parameter prefix: The application's key prefix, or empty for the shared namespace.
  package init(_ context: RequestContext, _ options: WriteOptions, prefix: Bytes = []) {
    self.context = context
    self.options = options
    self.prefix = prefix
  }

  /// - Parameter timeToLive: The session's idle timeout, in milliseconds.
  package func create(
    user: Bytes, value: Bytes, timeToLive: UInt64, _ completion: @escaping Completion<WebSession>
  ) {
    var options = options
    // An idempotency key that is reused under another prefix must not return the first session.
    let owner = prefix.isEmpty ? user : WebSession.index(of: user, under: prefix).start
    options.fingerprint = .putFor(Put(key: owner, value: value), timeToLive: timeToLive)
    let grant = LeaseOperation.grant(
      id: nil, timeToLive: SessionRenewalTracker.leaseTime(for: timeToLive))
    // Use a detached context, so that the lease can still be revoked if the client disconnects
    // between the lease grant and the write of the session's keys.
    let calls = context.detached()
    let finish = { (result: Result<WebSession, ClientError>, unused: LeaseID?) in
      // Revoke an unused lease, unless the request has an idempotency key: a retry would then reuse
      // the same lease.
      if let unused, options.idempotencyKey == nil {
        calls.undo(.write(Command(.lease(.revoke(unused))).encoded()[...]))
      } else {
        calls.end()
      }
      context.adoptHeader(of: calls)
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
      let session = WebSession(prefix: prefix, id: id, user: user, value: value)
      Self.store(session, lease.id, options, calls) { stored in
        // After an error the client never learns the session ID, so the lease is unused even if the
        // keys were written.
        finish(stored, (try? stored.get()) == nil || context.isEnded ? lease.id : nil)
      }
    }
  }

  /// Writes the session's keys. The transaction also reads the new session key, which puts the
  /// session ID into the result. An idempotent retry receives that cached result, and so learns the
  /// original ID.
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
          guard case .transaction(let transactionResult) = result.outcome,
            case .range(let page)? = transactionResult.steps.last, let key = page.items.first?.key
          else { return .failure(.unexpectedReply) }
          return .success(
            WebSession(
              prefix: session.prefix, id: key.suffix(WebSession.idLength), user: session.user,
              value: session.value, revision: result.revision))
        })
    }
  }

  /// Reads a session and resets its idle timeout.
  package func read(_ id: Bytes, _ completion: @escaping Completion<WebSession>) {
    findAndRenew(id, completion) { session, _ in completion(.success(session)) }
  }

  /// Replaces the session's value and resets its idle timeout.
  /// - Parameter expected: If set, the update applies only if this is still the session's revision.
  package func update(
    _ id: Bytes, value: Bytes, ifRevision expected: Revision?,
    _ completion: @escaping Completion<UpdateResult>
  ) {
    findAndRenew(id, completion) { session, lease in
      let key = KeyRange.key(session.key)
      let target = expected.map { Comparison.Target.modRevision($0) } ?? .lease(lease.number)
      let transaction = Transaction(
        compare: [Comparison(range: key, relation: .equal, target: target)],
        success: [.put(Put(key: session.key, value: value, lease: lease))],
        failure: [.range(RangeQuery(range: key))])
      context.write(.transaction(transaction), options) { written in
        completion(
          written.flatMap { result in
            guard case .transaction(let transactionResult) = result.outcome else {
              return .failure(.unexpectedReply)
            }
            guard !transactionResult.succeeded else { return .success(.written(result.revision)) }
            guard case .range(let page)? = transactionResult.steps.first,
              let item = page.items.first
            else {
              return .failure(.noSuchSession)
            }
            var current = session
            (current.value, current.revision) = (item.value, item.modRevision)
            return .success(.conflict(current: current))
          })
      }
    }
  }

  /// Deletes a session by revoking its lease.
  package func end(_ id: Bytes, _ completion: @escaping Completion<DeletionResult>) {
    find(id, completion) { _, lease in
      context.write(.lease(.revoke(lease)), options) { result in
        completion(result.map { DeletionResult(count: 1, revision: $0.revision) })
      }
    }
  }

  /// Deletes all sessions of a user, in transactions of up to `Limits.sessionsEndedAtOnce`
  /// sessions.
  package func endAll(of user: Bytes, _ completion: @escaping Completion<DeletionResult>) {
    endAll(of: user, after: 0, completion)
  }

  private func endAll(
    of user: Bytes, after ended: Int, _ completion: @escaping Completion<DeletionResult>
  ) {
    let failed: Completion<DeletionResult> = { result in
      completion(result.mapError { ended == 0 ? $0 : .partlyEnded(ended, cause: $0) })
    }
    let query = RangeQuery(
      range: WebSession.index(of: user, under: prefix), content: .keysOnly,
      limit: Limits.sessionsEndedAtOnce)
    context.submitStep(.read(query, .linearizable), failed) { reply throws(ClientError) in
      let page = try reply.page()
      let deletes = page.items
        .flatMap {
          WebSession(prefix: prefix, id: $0.key.suffix(WebSession.idLength), user: user).keys
        }
        .map { Transaction.Step.delete(Delete(range: .key($0))) }
      context.write(.transaction(Transaction(compare: [], success: deletes, failure: []))) {
        let count = ended + page.items.count
        if page.more, case .success = $0 { return endAll(of: user, after: count, completion) }
        failed($0.map { DeletionResult(count: count, revision: $0.revision) })
      }
    }
  }

  private func find<Value>(
    _ id: Bytes, _ completion: @escaping Completion<Value>,
    then next: @escaping (WebSession, LeaseID) -> Void
  ) {
    guard WebSession.isID(id) else { return completion(.failure(.noSuchSession)) }
    let lookup = WebSession(prefix: prefix, id: id, user: [])
    context.submitStep(.examine(.keys(lookup.keys), .linearizable), completion) {
      reply throws(ClientError) in
      guard case .found(.keys(let found)) = reply else { throw .unexpectedReply }
      guard let item = found.items.first, item.key == lookup.key, let lease = item.lease else {
        throw .noSuchSession
      }
      let user = found.items.dropFirst().first?.value ?? []
      var session = WebSession(prefix: prefix, id: id, user: user)
      (session.value, session.revision) = (item.value, item.modRevision)
      next(session, lease)
    }
  }

  /// Looks up a session and, if due, renews its lease before calling `next`, so that an
  /// acknowledged access always extends the session.
  private func findAndRenew<Value>(
    _ id: Bytes, _ completion: @escaping Completion<Value>,
    then next: @escaping (WebSession, LeaseID) -> Void
  ) {
    find(id, completion) { session, lease in
      let (services, now) = (context.services, context.now)
      guard services.sessionRenewals.isDue(lease, at: now) else { return next(session, lease) }
      context.submitStep(.write(Command(.lease(.renew([lease]))).encoded()[...]), completion) {
        reply throws(ClientError) in
        guard case .renewed(let ttls) = try reply.result().outcome else { throw .unexpectedReply }
        guard let leaseTime = ttls.first, leaseTime > 0 else { throw .noSuchSession }
        services.sessionRenewals.recordRenewal(lease, leaseTime: leaseTime, at: now)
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
