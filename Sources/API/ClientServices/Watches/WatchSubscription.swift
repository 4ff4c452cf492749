package import ClientProtocol
package import Determinism
package import RaftTypes

/// One user's share of a node's watches.
package protocol WatchAdmission: AnyObject {
  /// Counts a watch, unless the budget is exhausted.
  func admitWatch() -> Bool
  func releaseWatch()
}

/// A subscription to a watch or to a single change. The consumer pulls each event, so nothing is
/// buffered for a slow consumer; missed events are read from the store's history.
package final class WatchSubscription: SubscriptionConsumer {
  /// Watch behavior that differs between the API protocols.
  package struct Options {
    /// If nil, the watch runs until it is canceled.
    package var duration: TimeSpan?
    /// Stay open while the cluster has no leader, instead of sending the client to another node.
    package var waitsForLeader = false
    /// Whether to fail, instead of waiting, if the start revision is greater than the store's next
    /// revision.
    package var rejectsFutureRevision = false
    /// Whether to retry while the node is overloaded. For a watch that continues a request which
    /// has already been accepted, and would otherwise lose its position.
    package var retriesOnOverload = false

    package init(
      duration: TimeSpan? = nil, waitsForLeader: Bool = false, rejectsFutureRevision: Bool = false,
      retriesOnOverload: Bool = false
    ) {
      self.retriesOnOverload = retriesOnOverload
      self.duration = duration
      self.waitsForLeader = waitsForLeader
      self.rejectsFutureRevision = rejectsFutureRevision
    }
  }

  private let context: RequestContext
  private var call: ClientCall
  private let rejectsFutureRevision: Bool
  private let retriesOnOverload: Bool
  private var subscription: (any Subscription)?
  private var consumer: ((WatchUpdate) -> Void)?
  /// The end-of-watch update, saved for the next call to `next` if it arrived while no consumer was
  /// waiting.
  private var pendingEnd: WatchUpdate?
  private var isOpened = false
  private var isAdmitted = false
  /// Whether an access denial ends the watch instead of being retried. Set after the first reply,
  /// or once this node has caught up with the leader's permissions.
  private var isDenialFinal = false
  private var isProgressPending = false

  /// Creates a subscription, which starts on the first call to `next`.
  /// - Parameter request: A `.watch` or `.awaitChange` request.
  package init(
    _ request: ClientRequest, _ options: Options, minIndex: LogIndex? = nil,
    in parent: RequestContext
  ) {
    context = parent.child()
    call = ClientCall(
      request, minIndex: minIndex ?? parent.minIndex,
      timeoutMilliseconds: options.duration?.callTimeout ?? .max, caller: parent.caller)
    call.waitsForLeader = options.waitsForLeader
    rejectsFutureRevision = options.rejectsFutureRevision
    retriesOnOverload = options.retriesOnOverload
    context.onEnd {
      if self.isAdmitted { self.context.watchAdmission?.releaseWatch() }
      self.subscription?.cancel()
      (self.subscription, self.consumer) = (nil, nil)
    }
  }

  /// Passes the next event to `consumer`, possibly before this returns.
  package func next(_ consumer: @escaping (WatchUpdate) -> Void) {
    if let pendingEnd = pendingEnd.take() { return consumer(pendingEnd) }
    guard !context.isEnded else { return }
    self.consumer = consumer
    if isOpened { subscription?.next() } else { open() }
  }

  /// Makes the watch report its revision as soon as it has caught up.
  package func requestProgress() {
    isProgressPending = true
    subscription?.requestProgress()
  }

  /// Ends the watch without ending its parent request.
  package func cancel() {
    pendingEnd = nil
    context.end()
  }

  private func open() {
    isOpened = true
    guard rejectsFutureRevision, case .watch(let query) = call.request, let first = query.from,
      first > context.header.revision.next
    else { return subscribe() }
    // The start revision may appear to be in the future only because this node is lagging. Catch up
    // before rejecting the watch.
    let wasReplayingLog = context.services.isReplayingLog
    synchronize(wasReplayingLog ? .stale : .linearizable) { result in
      switch result {
      case .failure(let error): self.finish(error)
      case .success where wasReplayingLog: self.open()
      case .success(let header) where first > header.revision.next:
        self.finish(ClientError(.futureRevision(current: header.revision)))
      case .success: self.subscribe()
      }
    }
  }

  private func subscribe() {
    isAdmitted = isAdmitted || context.watchAdmission?.admitWatch() ?? true
    guard isAdmitted else { return finish(.tooManyWatches) }
    let subscription = context.services.port.subscribe(call, for: self)
    self.subscription = subscription
    if isProgressPending { subscription.requestProgress() }
    subscription.next()
  }

  private func synchronize(
    _ consistency: Consistency, _ completion: @escaping Completion<ReplyHeader>
  ) {
    context.services.synchronize(consistency) { if !self.context.isEnded { completion($0) } }
  }

  package func receive(_ update: WatchUpdate) {
    guard !context.isEnded else { return }
    switch update {
    case .reply(let reply):
      if case .failed(let error) = reply.body { return finish(error) }
      if case .progress = reply.body { isProgressPending = false }
      isDenialFinal = true
      let consumer = consumer.take()
      if case .awaitChange = call.request { context.end() }
      consumer?(update)
    case .end(.replayingLog?): resubscribe(after: .stale)
    // This node may not have applied a recent permission grant yet, so catch up and retry once
    // before reporting the denial.
    case .end(let error?) where error.isDenial && !isDenialFinal: resubscribe(after: .linearizable)
    case .end(let error): finish(error)
    }
  }

  private func resubscribe(after consistency: Consistency) {
    subscription.take()?.cancel()
    synchronize(consistency) { result in
      if case .failure(let cause) = result {
        guard self.call.waitsForLeader, cause != .notMember, !cause.isSuperseded else {
          return self.finish(cause)
        }
        return self.context.schedule(after: Limits.retryDelay, self.subscribe)
      }
      if consistency == .linearizable { self.isDenialFinal = true }
      self.subscribe()
    }
  }

  private func finish(_ error: ClientError?) {
    // A watch is rejected for overload only before its first event, so a retry repeats none.
    if error?.code == .overloaded, retriesOnOverload {
      subscription.take()?.cancel()
      return context.scheduleRetry(subscribe)
    }
    if let error, context.services.isSpuriousDenial(.failed(error), for: call.caller) {
      return finish(.usersNotLoaded)
    }
    if let error, let audit = context.services.audit,
      let event = AuditEvent(call, from: context.address, .failed(error))
    {
      audit.record(event)
    }
    let consumer = consumer
    context.end()
    if let consumer { consumer(.end(error)) } else { pendingEnd = .end(error) }
  }
}
