internal import ClientProtocol
internal import Determinism
internal import JSONText
internal import NIOCore

/// Determines whether a failed request may be resent, based on its side effects.
enum RequestRetryPolicy: Hashable, Sendable {
  /// Has no side effects, so it can be retried after any failure.
  case read
  /// A write that is retried after a lost reply only if the caller allows it.
  case write(ifUnknown: UnknownOutcomePolicy)
  /// A write that carries an idempotency key when possible, which makes it safe to retry after a
  /// lost reply.
  case deduplicatedWrite(ifUnknown: UnknownOutcomePolicy)
}

// `perform` and `attempt` are not specialized: a copy for each response type would be half of this
// module's code, and save nothing beside a network round trip.
extension KeyValueClient {
  /// Sends `request` and retries until it succeeds, a retry would be unsafe, or the deadline
  /// passes.
  ///
  /// Invariant: once one attempt's outcome was unknown, no later rejection may report `notApplied`
  /// for the operation as a whole.
  /// - Parameters:
  ///   - callerKey: the idempotency key of a write that the caller retries itself.
  ///   - onKeyRejection: called before the write is sent without its idempotency key.
  ///   - retry: the request for each later attempt, if it changes over time.
  @_semantics("optimize.sil.specialize.generic.never") @inline(never)
  func perform<Response>(
    _ request: HTTPRequest, _ retryPolicy: RequestRetryPolicy,
    idempotencyKey callerKey: String? = nil, onKeyRejection: (() -> Void)? = nil,
    retry: @autoclosure () -> HTTPRequest? = nil,
    _ decode: (HTTPReply) throws(ReplyDecodingError) -> Response
  ) async throws(ClientError) -> Response {
    try beginRequest()
    defer { endRequest() }
    let clock = ContinuousClock()
    var deadline = clock.now + configuration.deadline + request.wait
    var (random, longestHold) = (SeededRandom(seed: .random(in: .min ... .max)), Duration.zero)
    var rotation = EndpointRotation(
      configuration.endpoints, preferred: preferredEndpoint.current(at: clock.now))
    var (isUnknown, attempts, outage) = (false, 0, OutageTracker(configuration))
    var idempotencyKey =
      retryPolicy.usesIdempotencyKey ? idempotencyKeys.next(at: clock.now) : callerKey
    while true {
      let (endpoint, startTime) = (rotation.current, clock.now)
      let credentials = configuration.effectiveCredentials
      let sentAuthorization = tokens.authorization(for: credentials)
      let failure: RequestAttemptError
      do throws(RequestAttemptError) {
        let current = attempts == 0 ? request : retry() ?? request
        let response = try await attempt(
          current.withIdempotencyKey(idempotencyKey).withAuthorization(sentAuthorization),
          at: endpoint, until: deadline, decode)
        preferredEndpoint.recordSuccess(endpoint, at: clock.now)
        logInIfDue(with: credentials, at: endpoint)
        outage.end()
        return response
      } catch let caught {
        failure = caught
      }
      if renewsAuthorization(sentAuthorization, of: credentials, after: failure.error) { continue }
      if idempotencyKey != nil, retryPolicy.dropsKey(after: failure, isUnknown: isUnknown) {
        idempotencyKeys.recordRejection(at: clock.now)
        idempotencyKey = nil
        onKeyRejection?()
        continue
      }
      attempts += 1
      isUnknown = isUnknown || failure.error.outcome == .unknown
      var canRetry = retryPolicy.allowsResending(after: failure.error)
      if !canRetry, retryPolicy.usesIdempotencyKey, idempotencyKey != nil, failure.error.isLostReply
      {
        // Once the cluster has forgotten the key, it would apply the write again.
        deadline = min(deadline, startTime + configuration.idempotencyKeyLifetime)
        canRetry = true
      }
      guard canRetry, !(request.isRejectionFinal && failure.isFromServer), !Task.isCancelled else {
        throw retryPolicy.finalError(failure, isUnknown: isUnknown)
      }
      if !failure.isOverload, !failure.isHandover { advance(&rotation, after: failure.error) }
      let skipsBackoff = rotation.isHinted && !failure.isOverload
      let wait =
        skipsBackoff
        ? .zero : configuration.backoff.wait(before: attempts, floor: failure.retryAfter, &random)
      if wasWaiting(failure, for: clock.now - startTime) { outage.end() }
      // A retry with too little time for its reply would turn a rejection into an unknown outcome.
      if failure.isFromServer { longestHold = max(longestHold, clock.now - startTime) }
      let needed = max(failure.retryTime(after: clock.now - startTime), margin(after: longestHold))
      guard clock.now + wait + needed < deadline, !outage.record(failure, at: clock.now)
      else { throw retryPolicy.finalError(outage.cause(of: failure), isUnknown: isUnknown) }
      // Stop retrying if the task is canceled during the backoff.
      if !skipsBackoff, (try? await clock.sleep(for: wait)) == nil {
        throw retryPolicy.finalError(failure, isUnknown: isUnknown)
      }
    }
  }

  /// The time to leave for a retry once a node has held an attempt for `hold`. It may hold the next
  /// one until its timeout too, and on a busy host that rejection arrives late.
  private func margin(after hold: Duration) -> Duration { min(hold, configuration.deadline / 10) }

  /// Whether an attempt was blocked on a working node, for example waiting for a lock. That time
  /// does not count as an outage. A node that is already stopping responds at once.
  private func wasWaiting(_ failure: RequestAttemptError, for duration: Duration) -> Bool {
    let wasStopped = failure.error.code == .stopping && duration > configuration.connectTimeout
    return failure.isHandover || wasStopped
      || duration > configuration.deadline + Limits.watchIdleTimeout
  }

  /// Discards a rejected token, or reloads rejected credentials.
  /// - Returns: whether the next attempt will send a different `Authorization` header.
  private func renewsAuthorization(
    _ sent: String?, of credentials: ClientCredentials?, after error: ClientError
  ) -> Bool {
    if error.code == .unauthenticated, sent != credentials?.authorization {
      tokens.discard(sent)
      return true
    }
    return configuration.reloadsCredentials(after: error, used: sent)
  }

  /// Performs a request that changes nothing, and returns its JSON response, parsed and raw.
  func read<Value>(
    _ request: HTTPRequest, _ parse: (inout JSONScanner) throws(JSONError) -> Value
  ) async throws(ClientError) -> (Value, [UInt8]) {
    try await perform(request, .read) { reply throws(ReplyDecodingError) in
      (try JSONReplyParser.document(reply.body, parse), reply.body)
    }
  }

  /// Performs a write whose response has no content.
  func send(_ request: HTTPRequest, ifUnknown: UnknownOutcomePolicy = .fail)
    async throws(ClientError)
  {
    try await perform(request, .write(ifUnknown: ifUnknown)) { _ in }
  }

  /// Performs a write for which the server hashes a password, which takes seconds on a busy host.
  /// It is not resent after a timeout, so giving up before the deadline would gain nothing.
  func sendPassword(_ request: HTTPRequest) async throws(ClientError) {
    var slow = request
    slow.isSlow = true
    try await send(slow)
  }

  /// If it is time to log in, exchanges the password for a token in a background task. The login
  /// request goes to the node that has just verified the password.
  private func logInIfDue(with credentials: ClientCredentials?, at endpoint: Endpoint) {
    guard let credentials, case .password(let user, let password) = credentials,
      !configuration.isExternalCluster, tokens.isLoginDue(with: credentials, at: .now)
    else { return }
    Task {
      let token = try? await attempt(
        .login(user: user, password: password), at: endpoint, until: .now + configuration.deadline
      ) { reply throws(ReplyDecodingError) in
        try JSONReplyParser.document(reply.body, JSONReplyParser.token)
      }
      if let token { tokens.store(token, for: credentials, at: .now) }
    }
  }

  private func advance(_ rotation: inout EndpointRotation, after error: ClientError) {
    let failed = rotation.current
    preferredEndpoint.recordFailure(failed)
    let leader = error.leader.flatMap { Endpoint($0.client)?.secured(as: failed) }
    // Ignore the leader hint if following it would send credentials in plaintext beyond loopback.
    let isSafe = leader.map(configuration.maySendSecrets) == true
    rotation.advance(hint: isSafe || configuration.effectiveCredentials == nil ? leader : nil)
  }

  /// Sends the request once to one endpoint, with connect and reply timeouts.
  @_semantics("optimize.sil.specialize.generic.never") @inline(never)
  private func attempt<Response>(
    _ request: HTTPRequest, at endpoint: Endpoint, until deadline: ContinuousClock.Instant,
    _ decode: (HTTPReply) throws(ReplyDecodingError) -> Response
  ) async throws(RequestAttemptError) -> Response {
    let remaining = deadline - .now
    guard remaining > .zero else {
      throw RequestAttemptError(.notSent("the deadline passed"), at: endpoint)
    }
    let reply: HTTPReply
    do throws(HTTPTransportError) {
      let connection = try await pool.acquire(
        endpoint, connectTimeout: min(configuration.connectTimeout, remaining))
      let limit = request.isSlow ? remaining : configuration.replyTimeout + request.wait
      let timeout = max(.milliseconds(1), min(limit, deadline - .now))
      reply = try await exchange(
        request.withServerTimeout(by: timeout), on: connection, within: timeout)
      if !reply.closesConnection { pool.release(connection) }
    } catch let failure {
      throw RequestAttemptError(failure, at: endpoint)
    }
    guard reply.status < 300 else {
      let isEtcdAPI = request.target.hasPrefix("/v3/")
      throw RequestAttemptError(errorReply: reply, at: endpoint, isEtcdAPI: isEtcdAPI)
    }
    do throws(ReplyDecodingError) { return try decode(reply) } catch let error {
      throw RequestAttemptError(error, at: endpoint)
    }
  }
}

extension KeyValueClient {
  /// Sends a request and awaits the reply. A stalled node keeps its connections open, so its
  /// liveness is probed periodically during a long wait.
  private func exchange(
    _ request: HTTPRequest, on connection: Connection, within timeout: Duration
  ) async throws(HTTPTransportError) -> HTTPReply {
    guard request.wait > Limits.watchIdleTimeout else {
      return try await connection.exchange(request, timeout: TimeAmount(timeout))
    }
    let node: UInt64?
    do throws(HTTPTransportError) {
      let probeTimeout = TimeAmount(configuration.replyTimeout)
      let probe = try await connection.exchange(.livenessProbe, timeout: probeTimeout)
      // The server closes the connection after a TLS rejection, so the request itself would fail
      // without a reason and be retried for its whole wait.
      let cause = probe.status < 300 ? nil : ErrorReplyParser.read(probe.body)?.cause
      if cause == .tlsRequired || cause == .tlsRejected { return probe }
      node = probe.node
    } catch {
      if case .tlsRejected = error { throw error }
      // The request itself has not been sent, so another node can safely be tried.
      throw .notSent("\(connection.endpoint) accepts connections but does not respond")
    }
    let monitor = Task { await self.close(connection, whenUnresponsive: node) }
    let pendingReply = connection.send(request, timeout: TimeAmount(timeout))
    defer { monitor.cancel() }
    do {
      // Closing the connection removes the request from the server's wait queue.
      return try await withTaskCancellationHandler {
        try await pendingReply.get()
      } onCancel: {
        connection.close()
      }
    } catch {
      throw error as? HTTPTransportError ?? .lost(error.shortDescription, cause: error.tlsCause)
    }
  }

  /// Closes the connection when its node stops responding to probes, or a different node responds
  /// at its address.
  private func close(_ connection: Connection, whenUnresponsive node: UInt64?) async {
    while (try? await Task.sleep(for: Limits.watchIdleTimeout / 3)) != nil {
      let endpoint = connection.endpoint
      let probe = try? await pool.acquire(endpoint, connectTimeout: configuration.connectTimeout)
      let reply = try? await probe?.exchange(
        .livenessProbe, timeout: TimeAmount(Limits.watchIdleTimeout))
      guard !Task.isCancelled else { return }
      guard let probe, let reply, reply.node == node else { return connection.close() }
      if !reply.closesConnection { pool.release(probe) }
    }
  }
}

extension HTTPRequest {
  fileprivate static let livenessProbe = HTTPRequest(.get, "/livez")

  fileprivate func withIdempotencyKey(_ idempotencyKey: String?) -> HTTPRequest {
    guard let idempotencyKey else { return self }
    var request = self
    request.headers.append(("Idempotency-Key", idempotencyKey))
    return request
  }

  fileprivate func withAuthorization(_ authorization: String?) -> HTTPRequest {
    guard let authorization else { return self }
    var request = self
    request.headers.append(("Authorization", authorization))
    return request
  }

  /// Adds a server-side timeout that is shorter than the client's, so that the server replies
  /// before the client gives up. Without a reply, the client cannot know the request's outcome. The
  /// gap between the two timeouts allows for the server's half-second timer granularity.
  func withServerTimeout(by timeout: Duration) -> HTTPRequest {
    guard acceptsTimeoutParameter else { return self }
    let milliseconds = max(1, timeout.nanoseconds / 1_000_000 * 3 / 5)
    var bounded = self
    bounded.target += "\(target.contains("?") ? "&" : "?")timeout_ms=\(min(milliseconds, 60_000))"
    return bounded
  }
}

extension Connection {
  /// Sends a request and awaits its reply.
  func exchange(_ request: HTTPRequest, timeout: TimeAmount) async throws(HTTPTransportError)
    -> HTTPReply
  {
    do {
      return try await send(request, timeout: timeout).get()
    } catch let failure as HTTPTransportError {
      throw failure
    } catch {
      throw .lost(error.shortDescription, cause: error.tlsCause)
    }
  }
}

extension RequestAttemptError {
  /// The time that another attempt needs, if this one took `duration`. A leadership transfer fails
  /// only after an election timeout, and the server gets just a part of the remaining time.
  fileprivate func retryTime(after duration: Duration) -> Duration {
    max(Limits.minAttemptTime, error.code == .transferFailed ? duration * 3 : .zero)
  }

  /// Whether the cluster's table of idempotency keys is full, so that the write might succeed
  /// without its key.
  fileprivate var isIdempotencyKeyRejection: Bool {
    isFromServer && error.outcome == .notApplied && error.cause == .idempotencyKey
  }
}

extension ClientError {
  fileprivate var isLostReply: Bool { outcome == .unknown && code != .tooLarge }
}

extension RequestRetryPolicy {
  fileprivate var usesIdempotencyKey: Bool {
    if case .deduplicatedWrite = self { true } else { false }
  }

  /// Whether to resend without the idempotency key that the cluster rejected. After an unknown
  /// outcome this could apply the write twice, so it then requires `.sendAgain`.
  fileprivate func dropsKey(after failure: RequestAttemptError, isUnknown: Bool) -> Bool {
    failure.isIdempotencyKeyRejection
      && (!isUnknown || self == .deduplicatedWrite(ifUnknown: .sendAgain))
  }

  func allowsResending(after error: ClientError) -> Bool {
    switch error.outcome {
    case .applied: false
    // `locked` is not retried, because the request has already waited as long as the caller
    // allowed. A lock request whose lease has expired can succeed only with a new idempotency key.
    case .notApplied: error.retryable && error.code != .locked && error.code != .leaseNotFound
    // After an unknown outcome, a read is resent, but a write is resent only if the caller allowed
    // that. Nothing is resent after a `tooLarge` error, because the same error would occur again.
    case .unknown:
      error.code != .tooLarge && self != .write(ifUnknown: .fail)
        && self != .deduplicatedWrite(ifUnknown: .fail)
    }
  }

  /// Converts the last attempt's failure into the error for the whole operation.
  func finalError(_ failure: RequestAttemptError, isUnknown: Bool) -> ClientError {
    let last = failure.error
    switch self {
    case .read:
      return ClientError(
        last.code, last.message, outcome: .notApplied, retryable: last.retryable,
        leader: last.leader, cause: last.cause)
    case .write where isUnknown && last.outcome != .applied,
      .deduplicatedWrite where isUnknown && last.outcome != .applied:
      // Append the "may have been applied" advice only if the server's own error message does not
      // already say so.
      let hasServerAdvice = last.outcome == .unknown && failure.isFromServer
      let advice = "; the write may have been applied: check its result before retrying"
      return ClientError(
        last.code, last.message + (hasServerAdvice ? "" : advice), outcome: .unknown,
        retryable: false,
        leader: last.leader, cause: last.cause)
    case .write, .deduplicatedWrite: return last
    }
  }
}
