internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes
internal import RaftTypes

/// One service address on this host. Inputs only record facts; `reconcile` derives the actions.
///
/// Invariant: the end of a hold is reported only after the addresses are released and the unit has
/// stopped, because the leader then assigns the address without waiting.
struct HostedAddress: Sendable {
  struct Hold: Sendable {
    var term: Term
    let service: ServiceAddress
    /// The fencing token for hooks. If nil, as below feature level 7, they get `term` instead.
    let token: UInt64?
    /// Whether vipguard has confirmed the claim, and not yet its end.
    var hasAddress = false
    /// What to report once everything has stopped. Nil while the hold goes on.
    var end: ServiceAddressEvent?
    /// When a planned release goes ahead. Until then, requests that have begun can finish.
    var drainEnd: Instant?
    /// True from the request for a pin until it has become a lease again.
    var isPinned = false
    /// Whether vipguard's channel closed between a lease and a pin. If no pin is found afterwards,
    /// the lease may still be running, and the peers may have its release notice.
    var mayHaveLease = false
  }

  /// Nil once the address is removed, or the node stops.
  private(set) var entry: ServiceAddressEntry?
  private(set) var nextDeadline = Instant.distantFuture

  let address: IPAddress
  let settings: ServiceAddressHost.Settings
  var guarded: GuardedAddresses?
  var unit: ManagedUnit?
  private var check = ServiceCheckList()
  private var probe: AddressProbe
  var balancers: AddressBalancers
  var hooks: AddressHooks
  var hold: Hold?
  var pinning: PinProgress
  var election = ElectionProgress()
  /// The latest pin that was forced on this host with a fencing token.
  var forcedPin: (term: Term, token: UInt64)?
  /// A failure to claim the address or run its unit, which no check can clear. It is reported as
  /// this host's health until `until`, so that the leader tries another host first.
  private var penalty: (health: ServiceHealth, until: Instant)?
  private var transientRejections = 0
  private var reconciledAt = Instant(nanoseconds: 0)
  private var reportedHealth: ServiceHealth?
  private(set) var isNodeStopping = false
  private var releaseNoticeDeadline = Instant(nanoseconds: 0)

  init(
    _ address: IPAddress, _ settings: ServiceAddressHost.Settings,
    unreleased: AssignmentHook? = nil, marker: PinMarker? = nil
  ) {
    (self.address, self.settings) = (address, settings)
    balancers = AddressBalancers(address, networks: settings.networks)
    hooks = AddressHooks(firstRetry: settings.firstHookRetry, unreleased: unreleased)
    pinning = PinProgress(marker: marker)
    probe = AddressProbe(address)
    election.inherited = marker?.entry(of: settings.node)?.service
    election.highestToken = marker?.entry(of: settings.node)?.hold?.token ?? 0
    election.isActive = marker?.isCandidacy == true
    election.hasHeard = election.isActive
    if marker != nil { guarded = GuardedAddresses(election.inherited ?? placeholder, settings) }
  }

  func isFinished(at now: Instant) -> Bool {
    entry == nil && hold == nil && hooks.isIdle && guarded == nil && pinning.markerWriteTask == nil
      && now >= releaseNoticeDeadline
  }

  // MARK: Inputs

  mutating func update(_ new: ServiceAddressEntry?, _ context: inout HostingContext) {
    let old = entry?.service
    entry = new
    if new?.service != old {
      (penalty, reportedHealth) = (nil, nil)
      hooks.configure(new?.service, &context)
    }
    let configured = election.inherited.take() ?? old
    guard let new else { return }
    let service = new.service
    if old == nil, pinning.reported != .unknown {
      context.report(.service(address, .hostPin(pinning.reported)))
    }
    guarded?.configure(service, settings)
    unit?.configure(service.options.unit, at: address, settings)
    guard !isPinned else { return }
    // A new unit also needs a new channel, because the old one has a release notice.
    if configured == nil || service.interface != configured?.interface
      || service.options.unit?.name != configured?.options.unit?.name
    {
      replaceChannel(for: service, &context)
    }
    updateConflictDetector(at: context.now)
  }

  private mutating func replaceChannel(for service: ServiceAddress, _ context: inout HostingContext)
  {
    if hold == nil, pinning.request?.isForced == true { pinning.request?.stage = .waiting }
    closeChannel(&context)
    guarded = GuardedAddresses(service, settings)
  }

  private mutating func updateConflictDetector(at now: Instant) {
    let holder = entry?.hold?.node
    guarded?.conflicts.update(
      isAssigned: holder != nil, elsewhere: holder != nil && holder != settings.node, at: now)
  }

  mutating func receive(_ update: BalancerUpdate.Content, _ context: inout HostingContext) {
    guard hold == nil else { return }
    switch update {
    case .status(let statuses): balancers.adopt(statuses, at: context.now)
    case .flows(let chunk): guarded?.channel.send(.flows(chunk), &context)
    }
  }

  mutating func stop(_ context: inout HostingContext) {
    isNodeStopping = true
    update(nil, &context)
  }

  mutating func perform(_ action: AddressLeaseAction, _ context: inout HostingContext) {
    if election.isActive, followSublease(action, &context) { return }
    switch action {
    case .election(let input): handle(input)
    case .claim(let number, let until): claim(Term(number), until: until, &context)
    case .renew(let number, let until):
      guarded?.channel.renew(Term(number), until: until, &context)
      unit?.renew(Term(number), until: until, &context)
    case .probe:
      guard let channel = guarded?.channel else { return }
      probe.start(
        through: channel, rules: balancers.rules, isAssigned: entry?.hold != nil, &context)
    case .pin(let number): requestPin(Term(number), isForced: false, at: context.now)
    case .forcePin(let number, let token):
      requestPin(Term(number), isForced: true, token: token, at: context.now)
    case .unpin(let number, let until): requestUnpin(to: Term(number), until: until, &context)
    // Release a pin whatever `number` is, because its assignment number may be changing.
    case .release(let number) where isPinned:
      if hold?.end != .guardGone { hold?.end = .released(number) }
    case .release(let number):
      guard hold?.term.number == number, hold?.end == nil else { return }
      hold?.end = .released(number)
      beginDrain(&context)
    }
  }

  /// Lets open requests finish before a release, if the address is moving to another node and its
  /// lease outlasts that wait.
  private mutating func beginDrain(_ context: inout HostingContext) {
    let end = context.now + Limits.serviceDrainTime
    guard entry != nil, let channel = guarded?.channel, case .holding = channel.phase,
      end < channel.confirmedUntil
    else { return }
    guarded?.channel.drain(&context)
    hold?.drainEnd = end
  }

  private mutating func claim(_ term: Term, until: Instant, _ context: inout HostingContext) {
    // The leader's assignment of an elected address excludes no other holder.
    guard !pinning.previousHost.isBlocking, entry?.isOnSegment != true else {
      return context.report(.service(address, .refused(term.number)))
    }
    let readiness = readiness(at: context.now).health
    guard let service = entry?.service, hold == nil, readiness.state != .unable,
      guarded?.canClaim == true, unit?.canStart != false
    else {
      if readiness.state != .unable { countRejection(readiness.remark, at: context.now) }
      return context.report(.service(address, .refused(term.number)))
    }
    // Keep fencing tokens increasing if an assignment from before a forced pin resumes.
    let token = forcedPin.flatMap { term <= $0.term ? $0.token + 1 : nil } ?? entry?.hold?.token
    (hold, penalty) = (Hold(term: term, service: service, token: token), nil)
    registerNotice(&context)
    guarded?.channel.claim(term, until: until, &context)
  }

  /// Registers the release notice that vipguard sends to the peers if kvnode dies. An address with
  /// a systemd unit gets none, because vipguard cannot confirm that the unit has stopped.
  func registerNotice(_ context: inout HostingContext) {
    guard let hold, !hold.isPinned, pinning.request?.isForced != true, unit == nil,
      !election.isActive
    else { return }
    guarded?.channel.register(.assignment(hold.term.number), &context)
  }

  /// Whether the event can skip reconciliation: it repeats a true condition of a healthy address
  /// that was reconciled recently. Most events in a steady state do.
  func isRoutine(_ event: HostingEvent, at now: Instant) -> Bool {
    guard now < reconciledAt + Limits.reconcileIntervalAtRest, reportedHealth?.state == .healthy
    else { return false }
    return guarded?.channel.isRepetition(event, at: now) == true
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    if case .peersChanged = event { return registerNotice(&context) }
    let wasUnusable = isAwaitingHandover(at: context.now)
    if let change = guarded?.handle(event, &context) { apply(change, &context) }
    // Other software has just removed the address from this host. The requested move to this node
    // implies that no other host of that software will take over, so skip the conflict probes.
    if wasUnusable, guarded?.channel.condition(.addressUsable, at: context.now).status == .isTrue {
      guarded?.conflicts.clear()
    }
    unit?.handle(event, &context)
    check.handle(event, &context)
    probe.handle(event, &context)
    balancers.handle(event, &context)
    hooks.handle(event, &context)
    pinning.handle(event, &context)
    // The next event may already concern an ordinary lease.
    observeElection(&context)
  }

  private func isAwaitingHandover(at now: Instant) -> Bool {
    entry?.requestedHolder == settings.node
      && guarded?.channel.condition(.addressUsable, at: now).status == .isFalse
  }

  private mutating func apply(_ change: GuardClient.Change, _ context: inout HostingContext) {
    guard !election.isActive else { return }
    switch change {
    case .claimed(let term):
      guard !isNodeStopping, let service = hold?.service, let until = guarded?.channel.leaseEnd
      else { return }
      hold?.hasAddress = true
      transientRejections = 0
      context.log(.notice, "holds \(address) (\(service.name))")
      context.report(.service(address, .claimed(term.number)))
      unit?.start(term, until: until, &context)
      hooks.addressClaimed(service, token: hold?.token ?? term.number)
    case .rejected(_, let rejection):
      switch rejection {
      case .late, .staleTerm: countRejection("\(rejection)", at: context.now)
      case .unavailable(let reason):
        penalty = (ServiceHealth(.unable, reason), context.now + Limits.claimPenalty)
      case .conflict: break
      }
      giveUp()
    case .lost(_, let loss):
      context.log(.error, "lost \(address): \(loss)")
      giveUp()
    case .closed where isPinned: if guarded?.channel.leaseEnd != nil { hold?.mayHaveLease = true }
    case .detected(let host): finishProbe(answeredBy: host, at: context.now)
    case .closed(let phase): if phase != .free { hold?.end = .guardGone }
    case .ready, .draining: break
    }
  }

  /// Counts a transient claim rejection. Too many make this host report `unable`, because the
  /// leader does not reassign an address for `unknown` health.
  private mutating func countRejection(_ reason: String, at now: Instant) {
    transientRejections += 1
    guard transientRejections >= Limits.maxTransientRejections else { return }
    transientRejections = 0
    let health = ServiceHealth(.unable, "cannot claim the address: \(reason)")
    penalty = (health, now + Limits.claimPenalty)
  }

  private mutating func giveUp() {
    guard !isPinned else { return }
    if let number = hold?.term.number, hold?.end == nil { hold?.end = .refused(number) }
  }

  private mutating func closeChannel(_ context: inout HostingContext) {
    if let change = guarded?.channel.close(because: "", &context) { apply(change, &context) }
    guarded = nil
  }

  // MARK: Reconciling

  mutating func reconcile(_ context: inout HostingContext) {
    let now = context.now
    reconciledAt = now
    if let until = penalty?.until, now >= until { penalty = nil }
    observePin(&context)
    observeElection(&context)
    reconcileBalancers(&context)
    let rules = forwardingRules(at: now)
    if let change = guarded?.reconcile(forwarding: rules, &context) {
      apply(change, &context)
      observePin(&context)
    }
    reconcileUnit(&context)
    advancePin(&context)
    // A unit starts once per lease, so a restart ends the hold, and the address is claimed again.
    if let failure = check.takeDueRestart(at: now), hold?.end == nil, !isPinned {
      context.log(.error, "releasing \(address) to restart its unit: \(failure)")
      giveUp()
    }
    if isNodeStopping { shutDown(&context) }
    let end = finishHold(&context)
    startDeferredClaimHook()
    reportPin(&context)
    if hold == nil { replaceOutdatedParts(&context) }
    check.reconcile(entry?.service, unitRuns: unit?.activity(at: now)?.status == .isTrue, &context)
    hooks.reconcile(mayRelease: !isAwaitingPinReport, &context)
    if entry == nil { probe.cancel(&context) } else { probe.reconcile(&context) }
    // The health goes first, so that the leader does not hand the address back to a failed host.
    if entry != nil, case let health = health(at: now), health != reportedHealth {
      reportedHealth = health
      context.report(.service(address, .health(health)))
    }
    if let end { context.report(.service(address, end)) }
    if !isNodeStopping, election.isActive || entry?.roster != nil {
      advanceElection(reportedHealth, &context)
      reportPin(&context)
    }
    nextDeadline = min(
      min(
        guarded?.nextDeadline(after: now) ?? .distantFuture, check.nextDeadline,
        balancers.nextDeadline),
      min(unit?.nextDeadline(after: now) ?? .distantFuture, hooks.nextDeadline, probe.nextDeadline),
      min(penalty?.until ?? .distantFuture, releaseNoticeDeadline.ifAfter(now)),
      hold?.drainEnd?.ifAfter(now) ?? .distantFuture, pinning.request?.deadline ?? .distantFuture,
      election.stopDeadline?.ifAfter(now) ?? .distantFuture)
  }

  private mutating func reconcileBalancers(_ context: inout HostingContext) {
    let isForwarding = hold?.hasAddress == true && hold?.end == nil
    balancers.reconcile(
      entry?.service.options.balancers ?? [], under: isForwarding ? hold?.term.number : nil,
      guarded, &context)
  }

  private mutating func reconcileUnit(_ context: inout HostingContext) {
    let isOurs = entry?.hold != nil || guarded?.conflicts.state == .clear
    unit?.reconcile(mayTakeControl: isOurs, &context)
    guard unit?.isLeased == false, !isPinned, hold?.hasAddress == true, hold?.end == nil,
      !isNodeStopping
    else { return }
    if let failure = unit?.failure {
      context.log(.error, "releasing \(address): \(failure)")
      penalty = (ServiceHealth(.unable, failure), context.now + Limits.unitPenalty)
    }
    giveUp()
  }

  /// Takes down an ending hold.
  /// - Returns: the event to report, once that is complete.
  private mutating func finishHold(_ context: inout HostingContext) -> ServiceAddressEvent? {
    guard let end = hold?.end, let name = hold?.service.name else { return nil }
    if let failure = check.unitFailure, let stopTimeout = unit?.definition.stopTimeout,
      penalty == nil
    {
      penalty = (ServiceHealth(.failing, failure), context.now + stopTimeout + Limits.unitPenalty)
    }
    // The leader can revoke the address before the supervisor reports the end of a failed unit.
    if penalty == nil, let activity = unit?.activity(at: context.now), activity.status == .isFalse {
      penalty = (ServiceHealth(.unable, activity.reason), context.now + Limits.unitPenalty)
    }
    if let drainEnd = hold?.drainEnd, context.now < drainEnd, guarded?.channel.term != nil {
      return nil
    }
    unit?.stop(&context)
    if isPinned, unit?.isUnpinned == false { return nil }
    guarded?.channel.release(&context)
    if isPinned, guarded?.channel.pin.isAbsent == false { return nil }
    guard guarded?.channel.phase ?? .free == .free else { return nil }
    if hold?.hasAddress == true {
      hold?.hasAddress = false
      context.log(.notice, "has released \(address) (\(name))")
      hooks.addressReleased(at: context.now)
    }
    guard unit?.hasStopped(at: context.now) != false else { return nil }
    hold = nil
    return end
  }

  private mutating func replaceOutdatedParts(_ context: inout HostingContext) {
    if entry == nil, !isAwaitingPinReport, !election.isActive { closeChannel(&context) }
    if let service = entry?.service, guarded?.isOutdated == true {
      replaceChannel(for: service, &context)
      updateConflictDetector(at: context.now)
    }
    let wanted = entry?.service.options.unit
    guard wanted?.name != unit?.definition.name || unit?.isOutdated == true else { return }
    unit?.close(&context)
    unit = wanted.map { ManagedUnit($0, at: address, settings) }
    reconcileUnit(&context)
  }

  /// Releases the address when the node stops. The replica can no longer report the release, so
  /// this stops the unit and then closes the channel, which makes vipguard send the release notice.
  private mutating func shutDown(_ context: inout HostingContext) {
    guard !election.isActive else { return leaveElection(&context) }
    guard !isPinned, !isAwaitingPinReport else { return leavePin(&context) }
    unit?.stop(&context)
    guard unit?.isPastKillDeadline(at: context.now) != false else { return }
    let hasStopped = unit?.hasStopped(at: context.now)
    unit?.close(&context)
    unit = nil
    if hasStopped == true, hold != nil {
      registerNotice(&context)
      releaseNoticeDeadline = context.now + Limits.noticeTime
    }
    closeChannel(&context)
    // The unit may have survivors, so this must not count as a confirmed release.
    hold?.end = .guardGone
  }

  // MARK: Health

  /// Whether this host could take the address, apart from the health of the service.
  func readiness(at now: Instant) -> HealthSummary {
    var summary = HealthSummary()
    summary.add(guarded?.readiness(at: now), ifFalse: .unable)
    summary.add(unit?.readiness(at: now), ifFalse: .unable)
    summary.add(pinning.previousHost.health(of: settings.node))
    summary.add(election.health)
    if penalty?.health.state == .unable { summary.add(penalty?.health) }
    return summary
  }

  private func health(at now: Instant) -> ServiceHealth {
    var summary = readiness(at: now)
    if summary.health.state == .unknown, hold == nil {
      // Report `unable`: the leader may still pick a `failing` node, but this one cannot claim yet.
      summary.add(hooks.setupFailure.map { ServiceHealth(.unable, $0) })
    } else {
      summary.add(penalty?.health)
      summary.add(unit?.activity(at: now), ifFalse: .failing)
      // A crash while unpinning can leave the address pinned after its unit has stopped.
      if isPinned, pinning.isInherited, let unit, unit.isUnpinned, !unit.isLeased {
        summary.add(ServiceHealth(.failing, "\(unit.definition.name) does not run under the pin"))
      }
      summary.add(guarded?.groupChangeProblem)
      summary.add(unit?.updateProblem)
      summary.add(check.health)
      summary.add(hooks.health)
      summary.add(guarded?.traffic(at: now), ifFalse: .failing)
      var balancing = balancers.health
      if summary.health.state != .healthy, hold == nil { balancing?.servedPorts = 0 }
      summary.add(balancing)
    }
    var health = summary.health
    health.warning = guarded?.traffic(at: now).warning ?? unit?.warning(at: now) ?? electionWarning
    let isFirst = entry?.hold == nil && entry?.past.isEmpty == true
    health.blocksTakeover = unit?.blocksTakeover(isFirstTakeover: isFirst, at: now) ?? false
    if hold == nil, unit?.mayBePinned == true { health.blocksTakeover = true }
    health.isReconfiguring =
      entry?.hold?.retired != nil && (guarded?.isConfirmed != true || unit?.isConfirmed == false)
    return health
  }
}
