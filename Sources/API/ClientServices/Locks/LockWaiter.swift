internal import BinaryCodec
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
  /// The queue's monitor, and the context that keeps it running.
  private var shared: (monitor: LockQueueMonitor, use: RequestContext)?
  private var lookupFailingSince: Instant?
  private var isCallPending = false
  /// The context of the watches, while the request waits for its turn.
  private var waiting: RequestContext?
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
    context.onInterrupt { if waiter.waiting != nil { waiter.suspend() } }
    waiter.run(waiter.acquisition.start())
  }

  private func run(_ step: LockAcquisition.NextAction) {
    switch step {
    case .submit(let call): submit(call, failingSince: nil)
    case .locate(let entry): locate(entry)
    case .wait(let entry, let revision): wait(as: entry, after: revision)
    case .granted(let grant): finish(.success(grant))
    case .failed(let error): finish(.failure(error))
    }
  }

  private func submit(_ call: ClientRequest, failingSince: Instant?) {
    isCallPending = true
    calls.submit(call) { [self] reply in
      isCallPending = false
      guard !scope.isEnded else { return withdraw(after: acquisition.handle(reply.body)) }
      handle(reply.body, failingSince: failingSince) { self.submit(call, failingSince: $0) }
    }
  }

  private func handle(
    _ response: ClientReply.Body, failingSince: Instant?, retry: @escaping (Instant?) -> Void
  ) {
    let since = failingSince ?? scope.now
    if case .failed(let error) = response, error.isOutage {
      guard options.outageTolerance.map({ scope.now.since(since) < $0 }) ?? true else {
        return finish(.failure(error))
      }
      acquisition.recordRetry(after: error)
      return scope.schedule(after: Limits.retryDelay) { retry(since) }
    }
    // Retry an overload error instead of giving up the queue position. Brief overload is expected
    // after an outage, when all lock waiters check their keys at once.
    if case .failed(let error) = response, error.code == .overloaded, acquisition.isQueued {
      return scope.scheduleRetry { retry(nil) }
    }
    run(acquisition.handle(response))
  }

  private func monitor(in owner: RequestContext) -> LockQueueMonitor {
    if let shared, shared.monitor.failure == nil { return shared.monitor }
    shared?.use.end()
    let use = owner.child()
    let monitor = LockQueueMonitor.shared(acquisition.queue, for: use)
    shared = (monitor, use)
    return monitor
  }

  private func locate(_ entry: KeyValue) {
    // The lookup outlives the request if its result decides whether to withdraw.
    isCallPending = acquisition.mayAlreadyHoldLock
    let owner = isCallPending ? calls : scope
    let (monitor, lookup) = (monitor(in: owner), owner.child())
    let resume: LockQueueMonitor.Listener = { [self] error in
      lookup.end()
      isCallPending = false
      guard let error else {
        let step = acquisition.handle(monitor.index)
        lookupFailingSince = nil
        guard scope.isEnded else { return run(step) }
        return acquisition.mayAlreadyHoldLock ? calls.end() : withdraw(after: step)
      }
      guard !scope.isEnded else { return retryWithdrawal(of: entry, after: error) }
      handle(.failed(error), failingSince: lookupFailingSince) { [self] since in
        // Start again from the caller's own reads, because its permissions may have changed.
        lookupFailingSince = since
        run(acquisition.handle(.progress(entry.modRevision)))
      }
    }
    lookup.schedule(after: calls.timeout) { resume(.deadlineExceeded) }
    monitor.awaitWrite(of: entry, in: lookup, resume)
  }

  private func wait(as entry: KeyValue, after revision: Revision) {
    guard options.wait?.nanoseconds != 0, !isWaitOver else { return giveUp() }
    // A resumed wait inherits a lease of unknown age, and may end before its first periodic
    // renewal, as in a rolling restart.
    if !hasWaited, acquisition.isReentry, let renewal = acquisition.renewal {
      calls.submit(renewal) { _ in }
    }
    guard request.interruption == nil else { return suspend() }
    if !hasWaited { startTimers() }
    let (monitor, waiting) = (monitor(in: scope), scope.child())
    self.waiting = waiting
    let wake: LockQueueMonitor.Listener = { [self] error in
      waiting.end()
      self.waiting = nil
      guard let error else { return run(acquisition.handle(.progress(revision))) }
      scope.schedule(after: Limits.retryDelay) { [self] in run(acquisition.handle(.failed(error))) }
    }
    // This watch is the caller's own, so it also ends when the caller's permission is revoked.
    let deletion = WatchQuery(range: .key(entry.key), from: revision.next, wantsPuts: false)
    let watch = WatchSubscription(.watch(deletion), .init(retriesOnOverload: true), in: waiting)
    Self.awaitEvent(of: watch, wake)
    monitor.awaitTurn(of: entry, in: waiting, wake)
  }

  private static func awaitEvent(
    of watch: WatchSubscription, _ listener: @escaping LockQueueMonitor.Listener
  ) {
    watch.next { update in
      switch update {
      case .end(let error): listener(error ?? .deadlineExceeded)
      case .reply(let reply):
        if case .changes = reply.body { listener(nil) } else { awaitEvent(of: watch, listener) }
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
      guard let waiting = waiting.take() else { return }
      waiting.end()
      if let shared { acquisition.updateBlockingKey(from: shared.monitor.index) }
      giveUp()
    }
  }

  private func giveUp() {
    scope.schedule(after: Limits.leaveTimeout) { [self] in
      finish(.failure(acquisition.lockedError))
    }
    run(acquisition.giveUp())
  }

  private func scheduleRenewal() {
    guard let lease = acquisition.lease, case .new(_, let timeToLive, _) = acquisition.leaseSource
    else { return }
    let interval = TimeSpan.milliseconds(min(timeToLive / 3, Limits.renewalMilliseconds))
    LeaseRenewalGroup.keepAlive(lease, every: interval, in: scope)
  }

  private func finish(_ result: Result<LockAcquisition.Grant, ClientError>) {
    guard let completion = completion.take() else { return }
    scope.end()
    request.adoptHeader(of: calls)
    if case .success = result { calls.end() } else { withdraw(delay: nil) }
    completion(result.mapError(acquisition.reported))
  }

  /// Ends the request because its connection is being drained, but leaves its key in the queue for
  /// `handoverGrace`. A client that resumes in time rewrites the key and keeps its position.
  /// Otherwise the key is deleted or, if the request had been resent, expires with its lease.
  private func suspend() {
    guard let withdrawal = acquisition.withdrawalKeepingLease,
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
    if acquisition.mayAlreadyHoldLock, let entry = acquisition.ownEntry {
      return locate(entry)
    }
    switch (acquisition.leaseSource, step) {
    // Keep the queue key: the client already held the lock before this request and still relies on
    // it.
    case (.existing, .granted?) where acquisition.isReentry: calls.end()
    case (.new(_, _, _?), _): withdraw(delay: Limits.reconnectGrace)
    case (.new, _), (.existing, _): withdraw(delay: nil)
    }
  }

  private func retryWithdrawal(of entry: KeyValue, after error: ClientError) {
    calls.limitDuration(to: Limits.cleanupTimeout)
    guard error.isOutage || [.overloaded, .compacted].contains(error.code),
      calls.now < calls.deadline
    else { return calls.end() }
    calls.scheduleRetry { self.locate(entry) }
  }

  private func withdraw(delay: TimeSpan?) {
    guard let withdrawal = acquisition.withdrawal else { return calls.end() }
    calls.undo(withdrawal, after: delay)
  }
}

extension RequestContext {
  /// Sends a call that undoes part of a request, retrying during outages, and then ends this
  /// context.
  ///
  /// An attempt that times out may still be in the log, so the next one waits twice as long.
  /// Otherwise, the retries could sustain the very backlog that makes them time out.
  func undo(
    _ call: ClientRequest, after delay: TimeSpan? = nil, backoff: TimeSpan = Limits.retryDelay
  ) {
    limitDuration(to: Limits.cleanupTimeout)
    if let delay { return schedule(after: delay) { self.undo(call, backoff: backoff) } }
    submit(call) { [self] reply in
      guard case .failed(let error) = reply.body, error.isOutage || error.code == .overloaded,
        now < deadline
      else { return end() }
      guard error.code == .timeout else {
        return undo(call, after: Limits.retryDelay, backoff: backoff)
      }
      undo(call, after: backoff, backoff: min(backoff * 2, Limits.maxCleanupBackoff))
    }
  }
}
