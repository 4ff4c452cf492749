package import ClientProtocol
package import Determinism
package import RaftTypes

/// A watch, or a wait for one change. The consumer pulls each event, so a slow one costs no memory:
/// what it misses is read from history.
package final class WatchSubscription: Subscriber {
  /// How a watch differs between the protocols.
  package struct Options {
    /// Nil: until it is cancelled.
    package var duration: TimeSpan?
    /// Stay open while the cluster has no leader, instead of sending the client to another node.
    package var waitsForLeader = false
    /// Fail if the first revision is beyond the next one, instead of waiting for it.
    package var rejectsFutureRevision = false

    package init(
      duration: TimeSpan? = nil, waitsForLeader: Bool = false, rejectsFutureRevision: Bool = false
    ) {
      self.duration = duration
      self.waitsForLeader = waitsForLeader
      self.rejectsFutureRevision = rejectsFutureRevision
    }
  }

  private let context: RequestContext
  private var call: ClientCall
  private let rejectsFutureRevision: Bool
  private var subscription: (any Subscription)?
  private var consumer: ((News) -> Void)?
  /// The node may end a watch while the consumer is still busy with the previous event.
  private var ending: News?
  private var isOpened = false
  /// Whether a denial is final: the node has sent an event, or has caught up once.
  private var isSettled = false
  private var owesProgress = false

  /// - Parameter request: `.watch` or `.awaitChange`. Nothing happens before `next`.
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
    context.onEnd {
      self.subscription?.cancel()
      (self.subscription, self.consumer) = (nil, nil)
    }
  }

  /// Passes the next event to `consumer`, possibly before this returns.
  package func next(_ consumer: @escaping (News) -> Void) {
    if let ending = ending.take() { return consumer(ending) }
    guard !context.isEnded else { return }
    self.consumer = consumer
    if isOpened { subscription?.next() } else { open() }
  }

  /// Makes the watch report its revision as soon as it has caught up.
  package func requestProgress() {
    owesProgress = true
    subscription?.askProgress()
  }

  /// Ends it before its request ends.
  package func cancel() {
    ending = nil
    context.end()
  }

  private func open() {
    isOpened = true
    guard rejectsFutureRevision, case .watch(let query) = call.request, let first = query.from,
      first > context.stamp.revision.next
    else { return subscribe() }
    // This node may only be lagging.
    let wasRewound = context.services.isRewound
    synchronize(wasRewound ? .stale : .linearizable) { result in
      switch result {
      case .failure(let error): self.finish(error)
      case .success where wasRewound: self.open()
      case .success(let stamp) where first > stamp.revision.next:
        self.finish(ClientError(.futureRevision(current: stamp.revision)))
      case .success: self.subscribe()
      }
    }
  }

  private func subscribe() {
    let subscription = context.services.port.subscribe(call, for: self)
    self.subscription = subscription
    if owesProgress { subscription.askProgress() }
    subscription.next()
  }

  private func synchronize(
    _ consistency: Consistency, _ completion: @escaping Completion<ReplyStamp>
  ) {
    context.services.synchronize(consistency) { if !self.context.isEnded { completion($0) } }
  }

  /// See `Subscriber`.
  package func hear(_ news: News) {
    guard !context.isEnded else { return }
    switch news {
    case .reply(let reply):
      if case .failed(let error) = reply.body { return finish(error) }
      if case .progress = reply.body { owesProgress = false }
      isSettled = true
      let consumer = consumer.take()
      if case .awaitChange = call.request { context.end() }
      consumer?(news)
    case .end(.rewound?): resubscribe(after: .stale)
    // The permission may be one that this node has yet to apply.
    case .end(let error?) where error.isDenial && !isSettled: resubscribe(after: .linearizable)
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
      if consistency == .linearizable { self.isSettled = true }
      self.subscribe()
    }
  }

  private func finish(_ error: ClientError?) {
    if let error, context.services.isPremature(.failed(error), for: call.caller) {
      return finish(.noUsers)
    }
    if let error, let audit = context.services.audit, let event = AuditEvent(call, .failed(error)) {
      audit.record(event)
    }
    let consumer = consumer
    context.end()
    if let consumer { consumer(.end(error)) } else { ending = .end(error) }
  }
}
