internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes
internal import RaftTypes

/// A lease held through vipguard or a unit's supervisor, and what that process reports of the host.
///
/// The channel reopens by itself. A claim, renewal or release that is not confirmed in time closes
/// it, so `phase` does not stay `holding` on the word of a hung process.
struct GuardClient: Sendable {
  enum Phase: Equatable {
    case free
    case claiming(Term)
    case holding(Term)
    case releasing(Term)
  }

  enum Change {
    case ready
    case claimed(Term)
    /// The reply to the latest `drain`.
    case draining
    case rejected(Term, AddressClaimRejection)
    case lost(Term, AddressLossReason)
    case detected(HardwareAddress?)
    /// The lease may still be in effect on the host, until `leaseEnd`.
    case closed(during: Phase)
  }

  private(set) var handshake: GuardRequest
  /// A change of the handshake that awaits its reply.
  private(set) var pendingUpdate: GuardHello?
  private(set) var updateRejection: (reason: String, retryAt: Instant)?
  private(set) var phase = Phase.free
  /// Nil until the handshake is accepted.
  private(set) var statuses: [GuardedAddressStatus]?
  /// The latest deadline that was sent. Nil once the end of the lease is confirmed.
  private(set) var leaseEnd: Instant?
  private(set) var confirmedUntil = Instant(nanoseconds: 0)
  private(set) var announcedAt: Instant?
  private(set) var conflicts: UInt64 = 0
  private(set) var lastConflict: (address: IPAddress, host: HardwareAddress, at: Instant)?

  private(set) var pin = PinEvidence()
  private(set) var election = ElectionEvidence()

  private let endpoint: GuardEndpoint
  private var id: UInt32?
  private var reopenAt = Instant(nanoseconds: 0)
  private var backoff = ExponentialBackoff(from: .milliseconds(50), to: .seconds(2))
  private var conditions: [HostCondition] = []
  /// Why the channel last closed. Cleared by the next reply, or at `failureExpiry`.
  private var failure: String?
  private var failureExpiry = Instant.distantFuture
  private var unansweredSince: Instant?
  private var hasExtendedWait = false
  private var unansweredDrains = 0

  init(to endpoint: GuardEndpoint, handshake: GuardRequest) {
    (self.endpoint, self.handshake) = (endpoint, handshake)
  }

  var isReady: Bool { statuses != nil }

  /// The term that is claimed or held.
  var term: Term? {
    switch phase {
    case .claiming(let term), .holding(let term): term
    case .free, .releasing: nil
    }
  }

  // MARK: Conditions

  func condition(_ kind: HostCondition.Kind, at now: Instant) -> HostCondition {
    if let known = conditions.first(where: { $0.kind == kind }),
      now < known.observedAt + HostCondition.validity
    {
      return known
    }
    return HostCondition(kind, .unknown, failure ?? silence, at: now)
  }

  /// Whether a claim can succeed: `kind`, combined with the state of the channel.
  func readiness(_ kind: HostCondition.Kind, at now: Instant) -> HostCondition {
    if let failure { return HostCondition(kind, .isFalse, failure, at: now) }
    let condition = condition(kind, at: now)
    guard condition.status == .isTrue, !isReady else { return condition }
    return HostCondition(kind, .unknown, "waiting for \(peer)", at: now)
  }

  private var peer: String {
    switch endpoint {
    case .vipguard: "vipguard"
    case .unit(let name): "the supervisor of \(name)"
    }
  }

  private var silence: String { "no recent response from \(peer)" }

  // MARK: Opening and closing

  func nextDeadline(after now: Instant) -> Instant {
    guard id != nil else { return reopenAt }
    let retry = min(
      updateRejection?.retryAt.ifAfter(now) ?? .distantFuture, pin.retryAt.ifAfter(now))
    return conditions.reduce(min(replyDeadline, failureExpiry, retry)) {
      min($0, ($1.observedAt + HostCondition.validity).ifAfter(now))
    }
  }

  private var replyDeadline: Instant {
    guard let unansweredSince else { return min(pin.replyDeadline, election.replyDeadline) }
    let wait = isStoppingUnit ? HostCondition.validity : Limits.minReplyTime
    return max(confirmedUntil, unansweredSince + wait)
  }

  /// Whether a supervisor is stopping its unit. That can be slow, so any reply resets the timeout.
  private var isStoppingUnit: Bool {
    if case .releasing = phase { endpoint != .vipguard } else { false }
  }

  mutating func reconcile(_ context: inout HostingContext) -> Change? {
    if id == nil, context.now >= reopenAt {
      let id = context.makeID()
      self.id = id
      failureExpiry = context.now + Limits.minReplyTime
      context.perform(.open(id, endpoint, handshake: handshake))
    }
    if context.now >= failureExpiry { (failure, failureExpiry) = (nil, .distantFuture) }
    guard context.now >= replyDeadline else { return nil }
    // After a pause of this process, the answer may be waiting in the socket.
    if !hasExtendedWait, context.now > replyDeadline + Limits.maxTimerDelay {
      (unansweredSince, hasExtendedWait) = (context.now, true)
      return nil
    }
    return close(because: "\(peer) did not respond in time; check whether it is hung", &context)
  }

  @discardableResult
  mutating func close(because reason: String, _ context: inout HostingContext) -> Change {
    if let id = id.take() {
      context.forget(id)
      context.perform(.close(id))
    }
    defer { phase = .free }
    pin.recordClose()
    election = ElectionEvidence()
    (statuses, conditions, unansweredSince) = (nil, [], nil)
    (pendingUpdate, updateRejection, unansweredDrains) = (nil, nil, 0)
    (failure, failureExpiry) = (reason, .distantFuture)
    reopenAt = context.now + backoff.next(&context.generator)
    return .closed(during: phase)
  }

  // MARK: Requests

  func send(_ request: GuardRequest, _ context: inout HostingContext) {
    if let id, isReady { context.perform(.send(id, request)) }
  }

  func register(_ notice: ReleaseNotice, _ context: inout HostingContext) {
    if let id, isReady { context.perform(.registerNotice(id, notice)) }
  }

  mutating func claim(
    _ term: Term, until: Instant, isForced: Bool = false, _ context: inout HostingContext
  ) {
    precondition(isReady && phase == .free, "GuardClient: a claim while \(phase)")
    (phase, confirmedUntil, unansweredSince) = (.claiming(term), until, context.now)
    leaseEnd = max(leaseEnd ?? until, until)
    send(isForced ? .forceClaim(term, until: until) : .claim(term, until: until), &context)
  }

  mutating func renew(_ term: Term, until: Instant, _ context: inout HostingContext) {
    guard self.term == term, pin.record == nil, let end = leaseEnd, until > end else { return }
    leaseEnd = until
    unansweredSince = unansweredSince ?? context.now
    send(.renew(term, until: until), &context)
  }

  /// Whether the other side is known to use this handshake, and no other.
  func uses(_ hello: GuardHello) -> Bool {
    isReady && pendingUpdate == nil && handshake.hello == hello
  }

  /// Changes the handshake under a running lease. Call this until `uses(hello)`.
  mutating func update(to hello: GuardHello, _ context: inout HostingContext) {
    guard case .holding = phase, !pin.isPossible, hello != handshake.hello else {
      updateRejection = nil
      return
    }
    guard pendingUpdate == nil, context.now >= updateRejection?.retryAt ?? context.now else {
      return
    }
    pendingUpdate = hello
    send(.update(hello), &context)
  }

  /// Makes vipguard hold new connections for the next holder.
  mutating func drain(_ context: inout HostingContext) {
    guard case .holding(let term) = phase else { return }
    unansweredDrains += 1
    send(.drain(term), &context)
  }

  /// Call this until `pin.confirms(wanted)`.
  mutating func pin(as wanted: GuardPin, _ context: inout HostingContext) {
    if case .releasing = phase { return }
    guard isReady, !pin.confirms(wanted), pin.beginRequest(at: context.now) else { return }
    send(.pin(wanted), &context)
  }

  /// Turns a pin into a lease, or renews the lease that it has become.
  mutating func unpin(to term: Term, until: Instant, _ context: inout HostingContext) {
    guard pin.isPossible else { return renew(term, until: until, &context) }
    guard case .holding = phase, context.now < until, pin.beginRequest(at: context.now) else {
      return
    }
    (phase, leaseEnd, confirmedUntil) = (.holding(term), until, until)
    send(.unpin(term, until: until), &context)
  }

  /// Leaves claims, renewals and releases to vipguard, or changes the terms for that.
  mutating func stand(_ candidacy: Candidacy, _ context: inout HostingContext) {
    guard isReady, election.withdrawal == nil, candidacy != election.sent else { return }
    (election.sent, leaseEnd, unansweredSince) = (candidacy, nil, nil)
    send(.stand(candidacy), &context)
  }

  /// Ends the candidacy. If the addresses are held, they get this lease.
  mutating func withdraw(to term: Term, until: Instant, _ context: inout HostingContext) {
    guard election.view != nil, election.withdrawal == nil else { return }
    election.withdrawal = (term, until)
    send(.withdraw(term, until: until), &context)
  }

  /// Releases what is claimed or held. `phase` becomes `free` on confirmation.
  mutating func release(_ context: inout HostingContext) {
    // Wait for a supervisor's reply to a pin request, because accepting the pin starts the unit.
    if endpoint != .vipguard, pin.isAwaitingReply { return }
    guard let term else { return }
    (phase, unansweredSince) = (.releasing(term), unansweredSince ?? context.now)
    send(.release(term), &context)
  }

  // MARK: Replies

  /// Whether the event only repeats a host condition that is already known to be true.
  func isRepetition(_ event: HostingEvent, at now: Instant) -> Bool {
    guard event.source == id, case .reply(_, .condition(let new)) = event else { return false }
    let old = condition(new.kind, at: now)
    return new.status == .isTrue && old.status == .isTrue && old.reason == new.reason
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) -> Change? {
    guard event.source == id else { return nil }
    switch event {
    case .reply(_, let reply):
      (failure, failureExpiry) = (nil, .distantFuture)
      (hasExtendedWait, election.repliedAt) = (false, context.now)
      if election.view != nil { unansweredSince = nil }
      if isStoppingUnit { unansweredSince = context.now }
      return receive(reply, &context)
    case .closed(_, let reason): return close(because: reason, &context)
    case .finished, .programFailed, .registrations, .peersChanged: return nil
    }
  }

  private mutating func receive(_ reply: GuardReply, _ context: inout HostingContext) -> Change? {
    switch reply {
    case .ready(let statuses):
      // A handshake is accepted only after the remains of earlier leases are removed.
      if !isReady { leaseEnd = nil }
      self.statuses = statuses
      backoff.reset()
      return .ready
    case .unusable(let reason):
      backoff.useMaxDelay()
      return close(because: reason, &context)
    case .pinned(let record, let rejection): return receivePin(record, rejection, &context)
    case .election(let view, let hello): receiveElection(view, hello, &context)
    case .condition(let condition):
      if !pin.isKnown { _ = receivePin(nil, nil, &context) }
      conditions.removeAll { $0.kind == condition.kind }
      conditions.append(condition)
    case .claimed(let term) where phase == .claiming(term):
      phase = .holding(term)
      confirm(confirmedUntil, at: context.now)
      return .claimed(term)
    case .renewed(let term, let until) where self.term == term: confirm(until, at: context.now)
    case .refused(let term, let rejection) where phase == .claiming(term):
      confirmEnd()
      return .rejected(term, rejection)
    case .lost(let term, let loss) where self.term == term:
      confirmEnd()
      return .lost(term, loss)
    case .released(let term) where phase == .releasing(term): confirmEnd()
    case .draining:
      unansweredDrains = max(0, unansweredDrains - 1)
      return unansweredDrains == 0 ? .draining : nil
    case .detected(let host): return .detected(host)
    case .announced(_, let at): announcedAt = at
    case .conflict(let address, let host):
      conflicts += 1
      lastConflict = (address, host, context.now)
      context.log(.error, "another host, \(host), claims \(address): remove it from that host")
    case .updated(let rejection):
      if let hello = pendingUpdate.take(), rejection == nil { handshake = .serve(hello) }
      updateRejection = rejection.map { ($0, context.now + Limits.updateRetry) }
    case .claimed, .renewed, .refused, .lost, .released, .backends, .flows,
      .flowCopyProblem, .path:
      break
    }
    return nil
  }

  private mutating func receiveElection(
    _ view: SegmentView?, _ hello: GuardHello, _ context: inout HostingContext
  ) {
    if !pin.isKnown { _ = receivePin(nil, nil, &context) }
    if !isReady { (handshake, statuses) = (.serve(hello), []) }
    backoff.reset()
    election.view = view
    guard view == nil, let lease = election.withdrawal.take() else {
      phase = view.flatMap { $0.holder == hello.node ? .holding(Term($0.token)) : nil } ?? .free
      return
    }
    election.sent = nil
    guard lease.term != .zero else { return confirmEnd() }
    (phase, leaseEnd, confirmedUntil) = (.holding(lease.term), lease.until, lease.until)
  }

  private mutating func receivePin(
    _ record: PinRecord?, _ rejection: String?, _ context: inout HostingContext
  ) -> Change? {
    if let record, record.hello.cluster.number != handshake.hello?.cluster.number {
      pin.recordForeign()
      backoff.useMaxDelay()
      let advice = PinRecord.removalAdvice(for: record.address)
      return close(because: "\(record.address) is pinned for another cluster; \(advice)", &context)
    }
    // Treat the end of a unit's pin as the end of a lease, so that its stop timeout starts now.
    if pin.isPossible, record == nil, term == nil, endpoint != .vipguard { leaseEnd = context.now }
    pin.recordReply(record, rejection: rejection, at: context.now)
    guard let record else { return nil }
    if endpoint == .vipguard { handshake = .serve(record.hello) }
    (statuses, leaseEnd) = (statuses ?? [], nil)
    backoff.reset()
    if case .releasing = phase { return nil }
    (phase, unansweredSince) = (.holding(record.pin.term), nil)
    return .ready
  }

  private mutating func confirm(_ until: Instant, at now: Instant) {
    confirmedUntil = max(confirmedUntil, until)
    unansweredSince = confirmedUntil == leaseEnd ? nil : now
  }

  private mutating func confirmEnd() { (phase, leaseEnd, unansweredSince) = (.free, nil, nil) }
}

extension HostCondition {
  /// The warning of a true condition: its `reason`, which is empty if there is nothing to warn of.
  var warning: String? { status == .isTrue && !reason.isEmpty ? reason : nil }
}
