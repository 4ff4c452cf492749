internal import ClientProtocol
internal import Determinism
internal import JSONText
internal import NIOCore

/// What a request does to the cluster, which decides when it may be sent again.
enum Effect: Hashable, Sendable {
  /// Nothing: sent again after any failure.
  case read
  /// A write; sent again after a lost reply only when the caller said so.
  case write(ifUnknown: UnknownOutcome)
  /// A write that the cluster can know by a name: then it is sent again after a lost reply, too.
  case named(ifUnknown: UnknownOutcome)
}

extension KeyValueClient {
  /// Sends `request` until it is answered, until it must not be sent again, or until the deadline.
  ///
  /// Invariant: once one attempt's outcome was unknown, no later refusal may claim `notApplied` for
  /// the operation as a whole.
  /// - Parameter given: the name of a write that the caller sends again by itself.
  func perform<Answer>(
    _ request: HTTPRequest, _ effect: Effect, named given: String? = nil,
    _ decode: (HTTPReply) throws(ReplyFault) -> Answer
  ) async throws(ClientError) -> Answer {
    try enter()
    defer { leave() }
    let clock = ContinuousClock()
    let deadline = clock.now + configuration.deadline + request.wait
    var dice = Dice(seed: .random(in: .min ... .max))
    var itinerary = Itinerary(
      configuration.endpoints, preferred: preference.current(at: clock.now))
    var isUnknown = false
    var attempts = 0
    var name = effect.takesName ? names.next(at: clock.now) : given
    var outage = Outage(configuration)
    while true {
      let (endpoint, began) = (itinerary.current, clock.now)
      let credentials = configuration.effectiveCredentials
      let used = tokens.authorization(for: credentials)
      let failure: AttemptFailure
      do throws(AttemptFailure) {
        let answer = try await attempt(
          request.named(name).signed(used), at: endpoint, until: deadline, decode)
        preference.answered(endpoint, at: clock.now)
        logInIfDue(with: credentials, at: endpoint)
        outage.end()
        return answer
      } catch let caught {
        failure = caught
      }
      if failure.error.code == .unauthenticated, used != credentials?.authorization {
        tokens.discard(used)
        continue
      }
      if configuration.reloadsCredentials(after: failure.error, used: used) { continue }
      if name != nil, !isUnknown, failure.mayBeOfName {
        names.refused(at: clock.now)
        name = nil
        continue
      }
      attempts += 1
      isUnknown = isUnknown || failure.error.outcome == .unknown
      var isAllowed = effect.allowsResending(after: failure.error)
      if !isAllowed, effect.takesName, name != nil, failure.error.isLostReply {
        isAllowed = await areNamesHeeded(until: deadline)
      }
      guard isAllowed, !Task.isCancelled else {
        throw effect.verdict(failure, isUnknown: isUnknown)
      }
      if !failure.isOverload { advance(&itinerary, after: failure.error) }
      let isDirect = itinerary.isHinted && !failure.isOverload
      let wait =
        isDirect
        ? .zero
        : configuration.backoff.wait(before: attempts, floor: failure.retryAfter, &dice)
      // An attempt that outlasted every timeout was waiting in a queue, which is no outage.
      if clock.now - began > configuration.deadline + Limits.watchSilence { outage.end() }
      // Without time left for an answer, another attempt could only turn a clear refusal into an
      // unknown outcome.
      guard clock.now + wait + Limits.leastAttempt < deadline,
        !outage.record(failure, at: clock.now)
      else { throw effect.verdict(outage.cause(of: failure), isUnknown: isUnknown) }
      if !isDirect {
        // Cancelled meanwhile: nothing more is sent.
        do { try await clock.sleep(for: wait) } catch {
          throw effect.verdict(failure, isUnknown: isUnknown)
        }
      }
    }
  }

  /// Performs a request that changes nothing, and returns its JSON response, parsed and raw.
  func read<Value>(
    _ request: HTTPRequest, _ parse: (inout JSONScanner) throws(JSONFault) -> Value
  ) async throws(ClientError) -> (Value, [UInt8]) {
    try await perform(request, .read) { reply throws(ReplyFault) in
      (try ReplyReader.document(reply.body, parse), reply.body)
    }
  }

  /// Performs a write whose response has no content.
  func send(_ request: HTTPRequest, ifUnknown: UnknownOutcome = .fail) async throws(ClientError) {
    try await perform(request, .write(ifUnknown: ifUnknown)) { _ in }
  }

  /// Logs in at a node that has just accepted the password. No request waits for it.
  private func logInIfDue(with credentials: ClientCredentials?, at endpoint: Endpoint) {
    guard let credentials, case .password(let user, let password) = credentials,
      !configuration.isForeign, tokens.isLoginDue(with: credentials, at: .now)
    else { return }
    Task {
      let token = try? await attempt(
        .login(user: user, password: password), at: endpoint, until: .now + configuration.deadline
      ) { reply throws(ReplyFault) in try ReplyReader.document(reply.body, ReplyReader.token) }
      if let token { tokens.store(token, for: credentials, at: .now) }
    }
  }

  private func advance(_ itinerary: inout Itinerary, after error: ClientError) {
    let failed = itinerary.current
    preference.failed(failed)
    itinerary.advance(hint: error.leader.flatMap { Endpoint($0.client)?.secured(as: failed) })
  }

  /// Whether every node knows a write by its name. Older ones pass the name over.
  private func areNamesHeeded(until deadline: ContinuousClock.Instant) async -> Bool {
    if names.areKnown { return true }
    for endpoint in configuration.endpoints where deadline > .now {
      let request = HTTPRequest(.get, "/v1/cluster")
        .signed(tokens.authorization(for: configuration.effectiveCredentials))
      let status = try? await attempt(request, at: endpoint, until: deadline) {
        reply throws(ReplyFault) in
        try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
          try ReplyReader.clusterStatus(&scanner)
        }
      }
      guard let status else { continue }
      // A node that lags says less than what holds, which is no harm.
      guard status.level > .first else { return false }
      names.becameKnown()
      return true
    }
    return false
  }

  /// One exchange with one endpoint, bounded in connecting and in replying.
  private func attempt<Answer>(
    _ request: HTTPRequest, at endpoint: Endpoint, until deadline: ContinuousClock.Instant,
    _ decode: (HTTPReply) throws(ReplyFault) -> Answer
  ) async throws(AttemptFailure) -> Answer {
    let left = deadline - .now
    guard left > .zero else {
      throw AttemptFailure(.notSent("the deadline passed"), at: endpoint)
    }
    let reply: HTTPReply
    do throws(ExchangeFailure) {
      let connection = try await pool.lease(
        endpoint, connectTimeout: min(configuration.connectTimeout, left))
      let patience = max(
        .milliseconds(1), min(configuration.replyTimeout + request.wait, deadline - .now))
      reply = try await exchange(request.bounded(by: patience), on: connection, within: patience)
      pool.giveBack(connection)
    } catch let failure {
      throw AttemptFailure(failure, at: endpoint)
    }
    guard reply.status < 300 else {
      let isEtcdAPI = request.target.hasPrefix("/v3/")
      throw AttemptFailure(refused: reply, at: endpoint, isEtcdAPI: isEtcdAPI)
    }
    do throws(ReplyFault) { return try decode(reply) } catch let fault {
      throw AttemptFailure(fault, at: endpoint)
    }
  }
}

extension KeyValueClient {
  /// A node that is frozen keeps its connections, so whoever waits for long asks now and then
  /// whether it still works.
  private func exchange(
    _ request: HTTPRequest, on connection: Connection, within patience: Duration
  ) async throws(ExchangeFailure) -> HTTPReply {
    guard request.wait > Limits.watchSilence else {
      return try await connection.exchange(request, timeout: TimeAmount(patience))
    }
    let node: UInt64?
    do throws(ExchangeFailure) {
      let silence = TimeAmount(configuration.replyTimeout)
      node = try await connection.exchange(.signOfLife, timeout: silence).node
    } catch {
      if case .tlsRejected = error { throw error }
      // The request itself has not left: another node may be asked.
      throw .notSent("\(connection.endpoint) accepts connections but does not respond")
    }
    let watch = Task { await self.close(connection, whenSilent: node) }
    let waiting = connection.send(request, timeout: TimeAmount(patience))
    defer { watch.cancel() }
    do {
      // Whoever hangs up leaves the queue.
      return try await withTaskCancellationHandler {
        try await waiting.get()
      } onCancel: {
        connection.close()
      }
    } catch {
      throw error as? ExchangeFailure ?? .lost(error.inFewWords, cause: error.tlsCause)
    }
  }

  /// Closes a connection when its node says nothing any more, or when others answer at its address.
  private func close(_ connection: Connection, whenSilent node: UInt64?) async {
    while (try? await Task.sleep(for: Limits.watchSilence / 3)) != nil {
      let endpoint = connection.endpoint
      let probe = try? await pool.lease(endpoint, connectTimeout: configuration.connectTimeout)
      let sign = try? await probe?.exchange(.signOfLife, timeout: TimeAmount(Limits.watchSilence))
      guard !Task.isCancelled else { return }
      guard let probe, let sign, sign.node == node else { return connection.close() }
      pool.giveBack(probe)
    }
  }
}

extension HTTPRequest {
  fileprivate static let signOfLife = HTTPRequest(.get, "/livez")

  /// Done once under this name.
  fileprivate func named(_ name: String?) -> HTTPRequest {
    guard let name else { return self }
    var named = self
    named.headers.append(("Idempotency-Key", name))
    return named
  }

  fileprivate func signed(_ authorization: String?) -> HTTPRequest {
    guard let authorization else { return self }
    var signed = self
    signed.headers.append(("Authorization", authorization))
    return signed
  }

  /// Tells the server to give up before this client does, because only its answer says what
  /// happened to the request. The server counts in ticks of half a second, hence the difference.
  func bounded(by patience: Duration) -> HTTPRequest {
    guard takesTimeout else { return self }
    let milliseconds = max(1, patience.nanoseconds / 1_000_000 * 3 / 5)
    var bounded = self
    bounded.target += "\(target.contains("?") ? "&" : "?")timeout_ms=\(min(milliseconds, 60_000))"
    return bounded
  }
}

extension Connection {
  /// `send`, awaited.
  func exchange(_ request: HTTPRequest, timeout: TimeAmount) async throws(ExchangeFailure)
    -> HTTPReply
  {
    do {
      return try await send(request, timeout: timeout).get()
    } catch let failure as ExchangeFailure {
      throw failure
    } catch {
      throw .lost(error.inFewWords, cause: error.tlsCause)
    }
  }
}

extension AttemptFailure {
  /// Whether the write might be taken without its name: the cluster's level is too low, the node is
  /// of release 67a7e5d, or there is no room for another name.
  fileprivate var mayBeOfName: Bool {
    guard isFromServer, error.outcome == .notApplied else { return false }
    return error.code == .internalError || error.cause == .idempotencyKey
  }
}

extension ClientError {
  fileprivate var isLostReply: Bool { outcome == .unknown && code != .tooLarge }
}

extension Effect {
  fileprivate var takesName: Bool { if case .named = self { true } else { false } }

  func allowsResending(after error: ClientError) -> Bool {
    switch error.outcome {
    case .applied: false
    // Whoever asked for a lock has waited for it already.
    case .notApplied: error.retryable && error.code != .locked
    // The caller allowed a second attempt after an unknown outcome. Only a request that is too
    // large is not repeated.
    case .unknown:
      error.code != .tooLarge && self != .write(ifUnknown: .fail)
        && self != .named(ifUnknown: .fail)
    }
  }

  /// The last failure, as the answer to the whole operation.
  func verdict(_ failure: AttemptFailure, isUnknown: Bool) -> ClientError {
    let last = failure.error
    switch self {
    case .read:
      return ClientError(
        last.code, last.message, outcome: .notApplied, retryable: last.retryable,
        leader: last.leader, cause: last.cause)
    case .write where isUnknown && last.outcome != .applied,
      .named where isUnknown && last.outcome != .applied:
      // A server that does not know says so itself.
      let isSaid = last.outcome == .unknown && failure.isFromServer
      let advice = "; the write may have been applied: check its result before retrying"
      return ClientError(
        last.code, last.message + (isSaid ? "" : advice), outcome: .unknown, retryable: false,
        leader: last.leader, cause: last.cause)
    case .write, .named: return last
    }
  }
}
