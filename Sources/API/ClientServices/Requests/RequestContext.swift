package import ClientProtocol
package import Determinism
package import RaftTypes

/// Tracks one client request: its caller, its deadline, and the asynchronous work started for it.
///
/// The API handler that creates a context must call `end` when the request is finished or
/// abandoned. That cancels the context's timers, subscriptions and child contexts, and none of its
/// callbacks run afterwards.
package final class RequestContext {
  package let services: ClientRequestDispatcher
  /// Nil only while authentication is disabled, or for requests that need none.
  package let caller: Caller?
  /// The client's IP address, for the audit log.
  package var address: String?
  /// The timeout for each call to the node.
  package let timeout: TimeSpan
  /// The overall deadline for all of the request's calls.
  package private(set) var deadline = Instant.distantFuture
  /// The minimum applied index at which reads are served.
  package var minIndex: LogIndex?
  /// The consistency of read-only transactions.
  package var transactionConsistency = Consistency.linearizable
  /// The budget for the request's watches. Nil for the node's own requests.
  package var watchAdmission: (any WatchAdmission)?
  package private(set) var isEnded = false
  /// Nil unless the client's connection is being drained.
  package private(set) var interruption: Interruption?
  private var interruptHandler: (() -> Void)?
  private var lastHeader: ReplyHeader?
  private var cleanups: [(() -> Void)?] = []
  private var freeSlots: [Int] = []
  private unowned(unsafe) var newestCall: PendingCall?

  package init(_ services: ClientRequestDispatcher, caller: Caller?, timeout: TimeSpan) {
    self.services = services
    self.caller = caller
    self.timeout = timeout
    services.openContexts += 1
  }

  /// The header of the latest reply. A client gets read-your-writes consistency by sending the
  /// header's index as `minIndex` in later requests.
  package var header: ReplyHeader { lastHeader ?? services.port.header }

  package var now: Instant { services.environment.now }

  /// Sets the deadline to `limit` from now, unless the existing deadline is earlier.
  package func limitDuration(to limit: TimeSpan) { deadline = min(deadline, now + limit) }

  // MARK: Lifetime

  /// Ends the request. Calling it again has no effect.
  package func end() {
    guard !isEnded else { return }
    isEnded = true
    services.openContexts -= 1
    interruptHandler = nil
    while let call = newestCall { _ = remove(call) }
    let pending = cleanups
    cleanups = []
    for cleanup in pending { cleanup?() }
  }

  /// Runs `cleanup` when the request ends, or immediately if the request has already ended.
  /// - Returns: A closure that unregisters `cleanup`. Call it at most once.
  @discardableResult
  package func onEnd(_ cleanup: @escaping () -> Void) -> () -> Void {
    guard !isEnded else {
      cleanup()
      return {}
    }
    let slot = freeSlots.popLast() ?? cleanups.count
    if slot == cleanups.count { cleanups.append(cleanup) } else { cleanups[slot] = cleanup }
    return {
      guard !self.isEnded else { return }
      self.cleanups[slot] = nil
      self.freeSlots.append(slot)
    }
  }

  /// Creates a child context, which ends with this one at the latest.
  /// - Parameter other: Replaces the caller.
  package func child(as other: Caller? = nil) -> RequestContext {
    let child = detached(as: other)
    child.deadline = deadline
    child.onEnd(onEnd(child.end))
    return child
  }

  /// Creates an independent context for the same caller. It outlives this one, so that it can clean
  /// up after a canceled request.
  func detached(as other: Caller? = nil) -> RequestContext {
    let context = RequestContext(services, caller: other ?? caller, timeout: timeout)
    (context.minIndex, context.watchAdmission) = (minIndex, watchAdmission)
    context.address = address
    return context
  }

  // MARK: Draining

  /// How a client continues a request that has failed with `ClientError.interrupted`.
  package enum Interruption: Sendable {
    /// It may send the same request again.
    case retry
    /// It follows a redirect, which can carry state.
    case redirect
  }

  /// Makes a request that could wait indefinitely complete soon. Other requests are unaffected.
  package func interrupt(_ interruption: Interruption) {
    self.interruption = interruption
    interruptHandler.take()?()
  }

  /// Runs `handler` once the request is interrupted. It replaces any earlier handler.
  package func onInterrupt(_ handler: @escaping () -> Void) {
    guard !isEnded else { return }
    if interruption == nil { interruptHandler = handler } else { handler() }
  }

  // MARK: Timers and calls

  /// Runs `body` after `delay`.
  package func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) {
    guard !isEnded else { return }
    var unregister: (() -> Void)?
    let cancel = services.environment.schedule(after: delay) {
      guard !self.isEnded else { return }
      unregister?()
      body()
    }
    unregister = onEnd(cancel)
  }

  /// Runs `body` after a jittered delay, so that requests rejected during an overload do not all
  /// retry at once.
  func scheduleRetry(_ body: @escaping () -> Void) {
    let delay = Limits.retryDelay.nanoseconds
    let jitter = services.environment.randomNumber() % (4 * delay)
    schedule(after: TimeSpan(nanoseconds: delay + jitter), body)
  }

  /// Sends one call to the node. After the deadline it fails without being sent.
  package func submit(
    _ request: ClientRequest, minIndex: LogIndex? = nil,
    _ completion: @escaping (ClientReply) -> Void
  ) {
    submit(request, as: caller, minIndex: minIndex, completion)
  }

  func submit(
    _ request: ClientRequest, as caller: Caller?, minIndex: LogIndex? = nil,
    waitsForTransfer: Bool = true, _ completion: @escaping (ClientReply) -> Void
  ) {
    guard !isEnded else { return }
    let remaining = deadline == .distantFuture ? timeout : min(timeout, deadline.since(now))
    guard remaining.nanoseconds > 0 else {
      return completion(ClientReply(header: header, body: .failed(.deadlineExceeded)))
    }
    services.pendingCalls += 1
    let call = PendingCall(of: self, completion)
    call.older = newestCall
    newestCall?.newer = call
    newestCall = call
    services.submit(
      request, as: caller, from: address, timeout: remaining, minIndex: minIndex ?? self.minIndex,
      transactionConsistency: transactionConsistency, waitsForTransfer: waitsForTransfer, to: call,
      tag: 0)
  }

  /// A call that awaits its reply. A context lists its calls, so that ending it frees their
  /// completions: those hold the client's whole request, and a stalled node may not reply for long.
  ///
  /// Only the port owns a call, so a port that stops frees everything that waits for it. A call is
  /// in the list exactly while it has a completion.
  private final class PendingCall: ClientReplyReceiver {
    let context: RequestContext
    var completion: ((ClientReply) -> Void)?
    unowned(unsafe) var older: PendingCall?
    unowned(unsafe) var newer: PendingCall?

    init(of context: RequestContext, _ completion: @escaping (ClientReply) -> Void) {
      (self.context, self.completion) = (context, completion)
    }

    deinit { if completion != nil { _ = context.remove(self) } }

    func deliver(_ reply: ClientReply, tag: UInt64) {
      context.services.pendingCalls -= 1
      guard !context.isEnded else { return }
      context.lastHeader = reply.header
      context.remove(self)?(reply)
    }
  }

  /// Unlinks a call, and returns its completion.
  private func remove(_ call: PendingCall) -> ((ClientReply) -> Void)? {
    call.older?.newer = call.newer
    if let newer = call.newer { newer.older = call.older } else { newestCall = call.older }
    return call.completion.take()
  }

  /// Copies the latest reply header from a related context.
  func adoptHeader(of other: RequestContext) { lastHeader = other.lastHeader ?? lastHeader }
}

extension ClientError {
  package static let interrupted = ClientError(
    .stopping, "this node is stopping or handing over the virtual IP; repeat the request",
    outcome: .notApplied, retryable: true)
}
