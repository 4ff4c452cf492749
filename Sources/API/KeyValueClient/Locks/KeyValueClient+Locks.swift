internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Takes a lock, or waits for it. Throws `locked` when others have it for longer than that.
  public func lock(
    _ name: some Storable, _ request: LockRequest = LockRequest()
  ) async throws(ClientError) -> HeldLock {
    let name = name.storedBytes
    let end = ContinuousClock.now + request.wait
    // Under its name a request that comes again finds its place in the queue.
    var place = names.next(at: .now)
    var (outage, failures) = (Outage(configuration), 0)
    var dice = Dice(seed: .random(in: .min ... .max))
    while true {
      let sent = ContinuousClock.now
      let left = Swift.max(.zero, end - sent)
      let grant: LockGrant
      do throws(ClientError) {
        grant = try await perform(
          .lock(name, request, wait: left), .write(ifUnknown: .fail), named: place
        ) { reply throws(ReplyFault) in
          try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
            try ReplyReader.grant(&scanner)
          }
        }
      } catch {
        let isPlaceLost = error.code == .leaseNotFound
        guard error.outcome == .unknown || isPlaceLost, left > Limits.leastAttempt,
          !Task.isCancelled
        else { throw error }
        if isPlaceLost { place = names.next(at: .now) }
        // A request that lasted so long was waiting in the queue.
        if .now - sent > configuration.deadline + Limits.watchSilence {
          outage.end()
          failures = 0
        }
        failures += 1
        _ = outage.record(AttemptFailure(ended: error), at: .now)
        try? await Task.sleep(for: configuration.backoff.wait(before: failures, floor: nil, &dice))
        continue
      }
      outage.end()
      return try await hold(name, grant, request.timeToLive, sent: sent)
    }
  }

  /// A lock that was waited for began its time some while after it was asked for: a renewal says
  /// since when it is ours.
  private func hold(
    _ name: Bytes, _ grant: LockGrant, _ timeToLive: Duration, sent: ContinuousClock.Instant
  ) async throws(ClientError) -> HeldLock {
    var sent = sent
    if .now - sent > timeToLive / 4 {
      sent = .now
      try await renewLease(grant.lease)
    }
    let proof = LockGuard(name: name, token: grant.token)
    return HeldLock(
      name, grant.token,
      HeldLease(grant.lease, timeToLive, sent: sent, holding: proof, of: self))
  }
}

extension KeyValueClient {
  /// Does something while this client has the lock, and gives it back.
  ///
  ///     try await client.withLock("nightly", LockRequest(wait: .seconds(60))) { lock in
  ///       let runs = try await client.add(to: "reports/count")
  ///       try await client.put("reports/last", "run \(runs.value)", holding: lock.proof)
  ///     }
  ///
  /// When the lock is lost meanwhile, the task of `body` is cancelled, and `lockLost` is thrown.
  public func withLock<Result: Sendable>(
    _ name: some Storable, _ request: LockRequest = LockRequest(),
    _ body: @escaping @Sendable (HeldLock) async throws -> Result
  ) async throws -> Result {
    try await lock(name, request).during(body)
  }
}

extension HeldLock {
  /// Does something while this is held, and gives it back.
  func during<Result: Sendable>(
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
    _ name: Bytes, _ wish: LockRequest, wait: Duration
  ) -> HTTPRequest {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("ttl", wish.timeToLive.milliseconds)
    writer.member("wait", wait.milliseconds)
    if wish.slots != 1 { writer.member("slots", UInt64(clamping: wish.slots)) }
    if !wish.value.isEmpty { writer.member("value", data: wish.value) }
    writer.endObject()
    let target = RequestTarget("/v1/locks", key: name)
    var request = HTTPRequest(.post, target.text, body: writer.bytes[...])
    request.takesTimeout = false
    request.wait = wait
    return request
  }
}
