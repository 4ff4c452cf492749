internal import ClientProtocol
package import Determinism

/// Runs a `LockAcquisition` for one request: waits, renews the lease, rides out leader changes, and
/// leaves the queue if the request fails or is abandoned.
package final class LockWaiter {
  /// The timeouts for acquiring a lock.
  package struct Options {
    /// How long to wait for the lock, or nil to wait as long as the request lasts.
    package var wait: TimeSpan?
    /// How long to wait for the cluster to regain a leader, or nil to wait as long as the request
    /// lasts.
    package var outageTolerance: TimeSpan?

    package init(wait: TimeSpan? = nil, outageTolerance: TimeSpan? = nil) {
      self.wait = wait
      self.outageTolerance = outageTolerance
    }
  }

  private var acquisition: LockAcquisition
  private let options: Options
  private let request: RequestContext
  /// The child context for the waiter's timers and watch, which are canceled when the request ends.
  private let scope: RequestContext
  /// The context for calls to the replica. It outlives the client's request, because the result of
  /// an in-flight call determines which key or lease must be cleaned up.
  private let calls: RequestContext
  private var completion: Completion<LockAcquisition.Grant>?
  private var isCallPending = false
  private var isWaiting = false
  private var hasWaited = false
  private var isWaitOver = false

  private init(_ acquisition: LockAcquisition, _ options: Options, _ request: RequestContext) {
    self.acquisition = acquisition
    self.options = options
    self.request = request
    scope = request.child()
    calls = request.detached()
  }

  /// Acquires a lock or wins an election.
  package static func acquire(
    _ acquisition: LockAcquisition, _ options: Options, in context: RequestContext,
    _ completion: @escaping Completion<LockAcquisition.Grant>
  ) {
    guard !context.isEnded else { return }
    let waiter = LockWaiter(acquisition, options, context)
    waiter.completion = completion
    waiter.scope.onEnd(waiter.abandon)
    context.onInterrupt { if waiter.isWaiting { waiter.suspend() } }
    waiter.run(waiter.acquisition.start())
  }

  private func run(_ step: LockAcquisition.NextAction) {
    switch step {
    case .submit(let call): submit(call, failingSince: nil)
    case .wait(let change): wait(for: change)
    case .granted(let grant): finish(.success(grant))
    case .failed(let error): finish(.failure(error))
    }
  }

  private func submit(_ call: ClientRequest, failingSince: Instant?) {
    isCallPending = true
    calls.submit(call) { [self] reply in
      isCallPending = false
      guard !scope.isEnded else { return withdraw(after: acquisition.handle(reply.body)) }
      let since = failingSince ?? scope.now
      if case .failed(let error) = reply.body, error.isOutage,
        options.outageTolerance.map({ scope.now.since(since) < $0 }) ?? true
      {
        return scope.schedule(after: Limits.retryDelay) { self.submit(call, failingSince: since) }
      }
      // Retry an overload error instead of giving up the queue position. Brief overload is expected
      // after an outage, when all lock waiters reread their queues at once.
      if case .failed(let error) = reply.body, error.code == .overloaded, acquisition.isQueued {
        return scope.scheduleRetry { self.submit(call, failingSince: nil) }
      }
      run(acquisition.handle(reply.body))
    }
  }

  private func wait(for change: ClientRequest) {
    guard options.wait?.nanoseconds != 0, !isWaitOver else {
      return finish(.failure(acquisition.lockedError))
    }
    // A resumed wait inherits a lease of unknown age, and may end before its first periodic
    // renewal, as in a rolling restart.
    if !hasWaited, acquisition.isReentry, let renewal = acquisition.renewal {
      calls.submit(renewal) { _ in }
    }
    guard request.interruption == nil else { return suspend() }
    if !hasWaited { startTimers() }
    isWaiting = true
    let options = WatchSubscription.Options(duration: Limits.queueCheckInterval)
    WatchSubscription(change, options, in: scope).next { [self] update in
      isWaiting = false
      switch update {
      case .reply(let reply): run(acquisition.handle(reply.body))
      case .end(let error):
        scope.schedule(after: Limits.retryDelay) { [self] in
          run(acquisition.handle(error.map { .failed($0) } ?? .progress(scope.header.revision)))
        }
      }
    }
  }

  private func startTimers() {
    hasWaited = true
    scheduleRenewal()
    guard let wait = options.wait else { return }
    scope.schedule(after: wait) { [self] in
      isWaitOver = true
      // Time out now only if no call is in flight. An in-flight call may show that the client has
      // just acquired the lock.
      if isWaiting { finish(.failure(acquisition.lockedError)) }
    }
  }

  private func scheduleRenewal() {
    guard let renewal = acquisition.renewal,
      case .new(_, let timeToLive, _) = acquisition.leaseSource
    else { return }
    scope.schedule(after: .milliseconds(min(timeToLive / 3, Limits.renewalMilliseconds))) {
      [self] in
      // Ignore the result: an expired lease is detected by the next read of the queue.
      scope.submit(renewal) { _ in }
      scheduleRenewal()
    }
  }

  private func finish(_ result: Result<LockAcquisition.Grant, ClientError>) {
    guard let completion = completion.take() else { return }
    scope.end()
    request.adoptHeader(of: calls)
    if case .success = result { calls.end() } else { withdraw(delay: nil) }
    completion(result)
  }

  /// Ends the request for a drain, and keeps the client's position for the request that resumes it.
  /// That request rewrites the key. If none does, the key is deleted.
  private func suspend() {
    guard let withdrawal = acquisition.withdrawalUnlessResumed,
      acquisition.isRepeatable || request.interruption == .redirect
    else { return finish(.failure(.interrupted)) }
    guard let completion = completion.take() else { return }
    scope.end()
    calls.undo(withdrawal, after: Limits.handoverGrace)
    completion(.failure(.interrupted))
  }

  // MARK: Leaving the queue

  private func abandon() {
    guard completion.take() != nil, !isCallPending else { return }
    withdraw(after: nil)
  }

  /// - Parameter step: The step resulting from the call that was in flight when the client
  ///   disconnected.
  private func withdraw(after step: LockAcquisition.NextAction?) {
    switch (acquisition.leaseSource, step) {
    // Keep the queue key: the client already held the lock before this request and still relies on
    // it.
    case (.existing, .granted?) where acquisition.isReentry: calls.end()
    case (.new(_, _, _?), _): withdraw(delay: Limits.reconnectGrace)
    case (.new, _), (.existing, _): withdraw(delay: nil)
    }
  }

  private func withdraw(delay: TimeSpan?) {
    guard let withdrawal = acquisition.withdrawal else { return calls.end() }
    calls.undo(withdrawal, after: delay)
  }
}

extension RequestContext {
  /// Sends a call that undoes part of a request, retrying during outages, and then ends this
  /// context.
  func undo(_ call: ClientRequest, after delay: TimeSpan? = nil) {
    limitDuration(to: Limits.cleanupTimeout)
    if let delay { return schedule(after: delay) { self.undo(call) } }
    submit(call) { [self] reply in
      guard case .failed(let error) = reply.body, error.isOutage || error.code == .overloaded,
        now < deadline
      else { return end() }
      undo(call, after: Limits.retryDelay)
    }
  }
}
