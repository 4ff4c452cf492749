package import AddressOwnership
package import ClientProtocol
package import Determinism
package import GuardProtocol
internal import NetworkTypes
package import RaftTypes

/// Holds the cluster's VIP on an interface when the replica says so, and reports whether this host
/// could serve it.
package struct VIPHost: HostReconciler, Sendable {
  private enum Drain: Equatable {
    case running(VIPDrainStep)
    /// Waiting for vipguard to capture SYNs. A SYN that the listener dropped earlier would be lost.
    case awaitingGuard
  }

  private let hello: GuardHello
  private var channel: GuardClient
  private var context: HostingContext
  private var drain: Drain?
  private var probe = AddressProbe(PathReport.vip)
  /// Whether connections are kept although the lease has expired. The replica ends this with a
  /// claim or a release.
  private var isPaused = false
  private var listenerProblem: String?
  private var reportedProblem: String?
  private var reportedUnverified: String?
  private var reportedTier: FencingTier?
  /// Set until vipguard's first verdict, or the end of the wait for it.
  private var startDeadline: Instant?
  /// While this is true, the node must do nothing that lets another node claim the VIP.
  package private(set) var isReleasing = false

  package init(_ hello: GuardHello, seed: UInt64, at now: Instant) {
    self.hello = hello
    channel = GuardClient(to: .vipguard, handshake: .hello(hello))
    context = HostingContext(seed: seed)
    startDeadline = now + Limits.startTimeout
  }

  /// Whether vipguard has reported on this host, or the wait for it has timed out. A node campaigns
  /// only then, because its first log entry as leader states its fencing tier.
  package var hasStarted: Bool { startDeadline == nil }

  package var nextDeadline: Instant {
    let release = isReleasing ? kernelExpiry : nil
    return min(
      channel.nextDeadline(after: context.now), startDeadline ?? .distantFuture,
      release ?? .distantFuture, probe.nextDeadline)
  }

  /// When the kernel ends a lease whose release vipguard has not confirmed. Without a fence, the
  /// address outlasts the lease, and the next leader would not wait for it after a handover.
  private var kernelExpiry: Instant? {
    let lifetime = TimeSpan.seconds(UInt64(hello.lifetimeSeconds)) + Limits.lifetimeOverrun
    return channel.leaseEnd.map { reportedTier == .lifetime ? $0 + lifetime : $0 }
  }

  package mutating func takeActions() -> [HostingAction] { context.takeActions() }

  package mutating func setListenerProblem(_ problem: String?, at now: Instant) {
    listenerProblem = problem
    tick(at: now)
  }

  package mutating func perform(_ action: VIPHostAction, at now: Instant) {
    context.now = now
    switch action {
    case .probe: channel.send(.probe, &context)
    case .checkPath: probe.start(through: channel, &context)
    case .claim(let term, let until): claim(term, until: until)
    case .renew(let term, let until): channel.renew(term, until: until, &context)
    case .release:
      if heldTerm != nil || isPaused { context.log(.notice, "releasing the VIP") }
      stopServing()
      if case .claiming(let term) = channel.phase { context.report(.vip(.refused(term, .busy))) }
      channel.release(&context)
      isReleasing = true
    case .drain: if heldTerm == nil { context.report(.vipDrained) } else { run(.endKeepAlive) }
    case .resume: resume()
    case .announce(let term): channel.send(.announce(term), &context)
    case .tickle(let flows): channel.send(.tickle(flows), &context)
    }
    tick(at: now)
  }

  private mutating func claim(_ term: Term, until: Instant) {
    let obstacle = channel.isReady ? nil : channel.readiness(.addressUsable, at: context.now).reason
    if let reason = obstacle ?? listenerProblem {
      return context.report(.vip(.refused(term, .unavailable(reason))))
    }
    guard channel.phase == .free else { return context.report(.vip(.refused(term, .busy))) }
    // Clients arrive as soon as vipguard announces the VIP, which can be before its reply is read.
    context.report(.servesVIP(true))
    channel.register(.vip(term), &context)
    channel.claim(term, until: until, &context)
  }

  package mutating func handle(_ event: HostingEvent, at now: Instant) {
    context.now = now
    if case .peersChanged = event, let term = channel.term {
      channel.register(.vip(term), &context)
    }
    if let change = channel.handle(event, &context) { apply(change) }
    probe.handle(event, &context)
    reconcile()
  }

  package mutating func tick(at now: Instant) {
    context.now = now
    if let change = channel.reconcile(&context) { apply(change) }
    reconcile()
  }

  private mutating func reconcile() {
    let now = context.now
    probe.reconcile(&context)
    if isReleasing, now >= kernelExpiry ?? now { isReleasing = false }
    if let deadline = startDeadline {
      guard now >= deadline || channel.readiness(.addressUsable, at: now).status != .unknown else {
        return
      }
      startDeadline = nil
    }
    let problem = problem(at: now)
    if problem != reportedProblem { context.report(.vipProblem(problem)) }
    reportedProblem = problem
    let unverified = problem == nil && heldTerm != nil ? unknownReason(at: now) : nil
    if unverified != reportedUnverified { context.report(.vipUnverified(unverified)) }
    reportedUnverified = unverified
  }

  private mutating func apply(_ change: GuardClient.Change) {
    switch change {
    case .ready: reportTier()
    case .claimed(let term):
      isPaused = false
      context.log(.notice, "holds the VIP in term \(term.number)")
      context.report(.vip(.claimed(term)))
    case .rejected(let term, let rejection):
      if !isPaused || rejection != .late { stopServing() }
      context.log(.info, "vipguard rejected the VIP claim in term \(term.number): \(rejection)")
      context.report(.vip(.refused(term, VIPClaimRejection(rejection))))
    case .lost(let term, let loss):
      if loss == .expired, tier == .fence, drain == nil { isPaused = true } else { stopServing() }
      let pause = isPaused ? "; its connections may continue if it is renewed soon" : ""
      context.log(
        isPaused ? .warning : .error, "lost the VIP in term \(term.number): \(loss)\(pause)")
      context.report(.vip(.lost(term, VIPLossReason(loss))))
    case .closed(.holding(let term)), .closed(.releasing(let term)):
      stopServing()
      context.report(.vip(.lost(term, .guardGone)))
    case .closed(.claiming(let term)):
      stopServing()
      // vipguard may have added the address, and then sent the release notice for this term.
      context.report(.vip(.lost(term, .guardGone)))
      context.report(.vip(.refused(term, .unavailable(problem(at: context.now) ?? ""))))
    case .draining: if drain == .awaitingGuard { run(.finishConnections) }
    case .closed(.free), .detected: break
    }
  }

  // MARK: Draining

  /// Continues a drain after the listeners have done what `HostingReport.drainVIP` requested.
  package mutating func complete(_ step: VIPDrainStep, at now: Instant) {
    context.now = now
    guard drain == .running(step) else { return }
    switch step {
    case .endKeepAlive:
      drain = .awaitingGuard
      channel.drain(&context)
    case .finishConnections:
      drain = nil
      context.report(.vipDrained)
    }
  }

  private mutating func run(_ step: VIPDrainStep) {
    drain = .running(step)
    context.report(.drainVIP(step))
  }

  /// Cancels a drain. The listeners resume first, since vipguard then makes clients resend SYNs.
  private mutating func resume() {
    guard let term = heldTerm else { return }
    drain = nil
    context.report(.resumeVIP)
    channel.send(.resume(term), &context)
  }

  private mutating func stopServing() {
    (drain, isPaused) = (nil, false)
    context.report(.servesVIP(false))
  }

  // MARK: Status

  package var heldTerm: Term? { if case .holding(let term) = channel.phase { term } else { nil } }

  /// Why this host cannot serve the VIP, which makes a leader hand over. While the VIP is held, an
  /// unknown condition does not count, because vipguard still confirms the renewals.
  private func problem(at now: Instant) -> String? {
    func reason(_ condition: HostCondition) -> String? {
      let counts = heldTerm == nil ? condition.status != .isTrue : condition.status == .isFalse
      return counts ? condition.reason : nil
    }
    return reason(channel.readiness(.addressUsable, at: now)) ?? listenerProblem
      ?? reason(channel.condition(.trafficPasses, at: now))
  }

  private func unknownReason(at now: Instant) -> String? {
    let usable = channel.condition(.addressUsable, at: now)
    let condition = usable.status == .unknown ? usable : channel.condition(.trafficPasses, at: now)
    return condition.status == .unknown ? condition.reason : nil
  }

  /// Why one of the addresses has no fence. The next leader must then wait longer for all of them.
  private var missingFence: String? {
    for case .lifetimeOnly(let reason) in (channel.statuses ?? []).map(\.tier) { return reason }
    return nil
  }

  private var tier: FencingTier {
    !channel.isReady ? .none : missingFence == nil ? .fence : .lifetime
  }

  private mutating func reportTier() {
    guard tier != reportedTier else { return }
    reportedTier = tier
    context.report(.vipTier(tier))
    guard let missingFence else {
      return context.log(.info, "vipguard is ready, and fences the VIP with nftables")
    }
    context.log(
      .warning,
      "vipguard has no nftables fence (\(missingFence)): if this node hangs, it keeps the VIP for "
        + "up to \(hello.lifetimeSeconds) s longer")
  }

  package func report(at now: Instant) -> VIPReport {
    var report = VIPReport()
    report.mode = .interface
    report.endpoints = hello.addresses.map {
      "\(HostPort(host: "\($0.address)", port: hello.port))"
    }
    report.interface = hello.addresses.first?.interface
    let reasons = [.addressUsable, .trafficPasses].map { channel.condition($0, at: now).reason }
    report.remark = problem(at: now) ?? missingFence ?? reasons.first { !$0.isEmpty } ?? ""
    report.tier = tier
    report.hardware = channel.statuses?.first?.hardware.description
    report.heldTerm = heldTerm
    report.leaseLeftMilliseconds = heldTerm.map { _ in
      channel.confirmedUntil.since(now).milliseconds
    }
    report.announcedMillisecondsAgo = channel.announcedAt.map { now.since($0).milliseconds }
    report.conflicts = channel.conflicts
    report.lastConflict = channel.lastConflict.map {
      .init(hardware: $0.host.description, millisecondsAgo: now.since($0.at).milliseconds)
    }
    return report
  }
}

extension VIPClaimRejection {
  fileprivate init(_ rejection: AddressClaimRejection) {
    self =
      switch rejection {
      case .staleTerm, .late: .busy
      case .conflict(let host): .conflict(host)
      case .unavailable(let reason): .unavailable(reason)
      }
  }
}

extension VIPLossReason {
  fileprivate init(_ loss: AddressLossReason) {
    self =
      switch loss {
      case .carrier: .carrier
      case .deleted: .deleted
      case .expired: .expired
      }
  }
}

/// What the client listeners do, in this order, before a planned release of the VIP.
package enum VIPDrainStep: Hashable, Sendable {
  /// Keep accepting, but close each HTTP/1 connection after its next response.
  case endKeepAlive
  /// Accept no more connections, and finish the open ones.
  case finishConnections
}
