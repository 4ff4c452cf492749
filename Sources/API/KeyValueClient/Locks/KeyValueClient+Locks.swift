internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Acquires a lock. Throws `locked` if it does not become available within `request.wait`.
  ///
  /// After an error whose outcome is `unknown`, the lock may stay held until its TTL ends.
  public func lock(
    _ name: some Storable, _ request: LockRequest = LockRequest()
  ) async throws(ClientError) -> HeldLock {
    let name = name.storedBytes
    let deadline = ContinuousClock.now + request.wait
    // A retry with the same idempotency key keeps its position in the queue.
    var idempotencyKey = idempotencyKeys.next(at: .now)
    let dropKey = { idempotencyKey = nil }
    var (outage, failures) = (OutageTracker(configuration), 0)
    var random = SeededRandom(seed: .random(in: .min ... .max))
    var earlier = UnresolvedLockAttempts(keyLifetime: configuration.idempotencyKeyLifetime)
    while true {
      let sent = ContinuousClock.now
      let remaining = Swift.max(.zero, deadline - sent)
      let grant: LockGrant
      do throws(ClientError) {
        grant = try await perform(
          .lock(name, request, wait: remaining), .write(ifUnknown: .fail),
          idempotencyKey: idempotencyKey, onKeyRejection: dropKey,
          retry: .lock(name, request, wait: Swift.max(.zero, deadline - .now))
        ) { reply throws(ReplyDecodingError) in
          try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
            try JSONReplyParser.grant(&scanner)
          }
        }
      } catch {
        let lostQueuePosition = error.code == .leaseNotFound
        earlier.record(error, key: idempotencyKey, sent: sent)
        guard error.outcome == .unknown || lostQueuePosition, remaining > Limits.minAttemptTime,
          !Task.isCancelled
        else { throw earlier.mayBeGranted ? error.withLockPossiblyHeld : error }
        if lostQueuePosition { idempotencyKey = idempotencyKeys.next(at: .now) }
        // A request that outlasted the normal timeouts was waiting in the lock's queue on a working
        // node, so reset the outage tracking and the backoff.
        if .now - sent > configuration.deadline + Limits.watchIdleTimeout {
          outage.end()
          failures = 0
        }
        failures += 1
        _ = outage.record(RequestAttemptError(streamError: error), at: .now)
        try? await Task.sleep(
          for: configuration.backoff.wait(before: failures, floor: nil, &random))
        continue
      }
      outage.end()
      return try await makeHeldLock(name, grant, request.timeToLive, sent: sent)
    }
  }

  /// Wraps a granted lock in a `HeldLock`. The client counts the lease's TTL from the time it sent
  /// the request. After a long wait for the lock, that would give an expiry time that is much too
  /// early, so this method then renews the lease first.
  private func makeHeldLock(
    _ name: Bytes, _ grant: LockGrant, _ timeToLive: Duration, sent: ContinuousClock.Instant
  ) async throws(ClientError) -> HeldLock {
    var sent = sent
    if .now - sent > timeToLive / 4 {
      sent = .now
      do { try await renewLease(grant.lease) } catch {
        throw error.code == .leaseNotFound ? error : error.withLockPossiblyHeld
      }
    }
    let proof = LockGuard(name: name, token: grant.token)
    return HeldLock(
      name, grant.token,
      HeldLease(grant.lease, timeToLive, sent: sent, holding: proof, of: self))
  }
}

extension ClientError {
  /// This error with the outcome `unknown`, because an earlier attempt may have acquired the lock.
  fileprivate var withLockPossiblyHeld: ClientError {
    guard outcome == .notApplied else { return self }
    return ClientError(
      code, message + "; this request may hold the lock until its TTL ends", outcome: .unknown,
      retryable: retryable, leader: leader, cause: cause)
  }
}

extension KeyValueClient {
  /// Runs `body` while holding the lock, then releases it.
  ///
  ///     try await client.withLock("nightly", LockRequest(wait: .seconds(60))) { lock in
  ///       let runs = try await client.add(to: "reports/count")
  ///       try await client.put("reports/last", "run \(runs.value)", holding: lock.proof)
  ///     }
  ///
  /// If the lock is lost meanwhile, `body` is canceled and `lockLost` is thrown.
  public func withLock<Result: Sendable>(
    _ name: some Storable, _ request: LockRequest = LockRequest(),
    _ body: @escaping @Sendable (HeldLock) async throws -> Result
  ) async throws -> Result {
    try await lock(name, request).runAndRelease(body)
  }
}

extension HeldLock {
  /// Runs `body`, then releases the lock. If the lock is lost first, cancels `body` and throws
  /// `lockLost`.
  func runAndRelease<Result: Sendable>(
    _ body: @escaping @Sendable (HeldLock) async throws -> Result
  ) async throws -> Result {
    let result: Result? = try await withThrowingTaskGroup(of: Result?.self) { group in
      group.addTask { try await body(self) }
      group.addTask {
        await self.untilLost()
        return nil
      }
      defer { group.cancelAll() }
      do {
        return try await group.next() ?? nil
      } catch {
        try? await release()
        throw error
      }
    }
    guard let result else {
      try Task.checkCancellation()
      throw ClientError(
        .lockLost, "the lock was lost, and another client may hold it now",
        outcome: .unknown, retryable: false)
    }
    try? await release()
    return result
  }
}

extension HTTPRequest {
  fileprivate static func lock(
    _ name: Bytes, _ options: LockRequest, wait: Duration
  ) -> HTTPRequest {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("ttl", "\(options.timeToLive.milliseconds)ms")
    writer.member("wait", "\(wait.milliseconds)ms")
    if options.slots != 1 { writer.member("slots", UInt64(clamping: options.slots)) }
    if !options.value.isEmpty { writer.member("value", data: options.value) }
    writer.endObject()
    let target = URLBuilder("/v1/locks", key: name)
    var request = HTTPRequest(.post, target.text, body: writer.bytes[...])
    request.acceptsTimeoutParameter = false
    request.wait = wait
    return request
  }
}
