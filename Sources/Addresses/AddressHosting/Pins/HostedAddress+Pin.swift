internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes
internal import RaftTypes

// Invariant: a unit is pinned only while its address is. It is pinned last, and unpinned or
// released first, so after a crash vipguard's record leads to everything that outlives a lease.
extension HostedAddress {
  var isPinned: Bool { hold?.isPinned == true }

  /// Whether an earlier kvnode process may have left a pin that vipguard has not yet reported on.
  var isAwaitingPinReport: Bool {
    pinning.isMarked && hold == nil && pinning.reported != .absent && !addressPin.isKnown
  }

  private var addressPin: PinEvidence { guarded?.channel.pin ?? PinEvidence() }

  /// The pin marker to keep on disk. While the address is not held, the existing marker is kept,
  /// because it may describe a pin that vipguard has not reported yet.
  private var currentMarker: PinMarker {
    guard hold != nil else { return pinning.marker ?? .unknown }
    return hooks.isClaimDeferred ? .unknown : PinMarker(assignment: hooks.wanted)
  }

  /// Stands in for the definition of an address that is not in the table.
  var placeholder: ServiceAddress { ServiceAddress(address, name: "pinned", policy: .spread) }

  // MARK: Inputs

  mutating func requestPin(_ term: Term, isForced: Bool, token: UInt64? = nil, at now: Instant) {
    pinning.finishRequest(failure: "a later request replaced this one")
    if isForced, hold != nil { return pinning.results.append("this host already holds \(address)") }
    guard isForced || hold?.hasAddress == true && (isPinned || hold?.term == term) else {
      return pinning.results.append("this host does not hold \(address)")
    }
    pinning.request = PinProgress.Request(
      term: term, isForced: isForced, token: token, deadline: now + Limits.pinTimeout,
      stage: isForced ? .waiting : .pinning)
    (pinning.unpinUntil, pinning.isInherited) = (nil, false)
  }

  mutating func requestUnpin(to term: Term, until: Instant, _ context: inout HostingContext) {
    pinning.finishRequest(failure: "\(address) is being unpinned")
    guard isPinned else { return perform(.renew(term.number, until: until), &context) }
    hold?.term = term
    (pinning.unpinUntil, pinning.isInherited) = (until, false)
  }

  mutating func finishProbe(answeredBy host: HardwareAddress?, at now: Instant) {
    pinning.previousHost.detected(host)
    guard pinning.request?.stage == .probing else { return }
    if let host {
      return pinning.finishRequest(
        failure: "another host, \(host), answers for \(address) or its group; power it off first")
    }
    pinning.request?.stage = .probed
    guarded?.conflicts.clear()
  }

  // MARK: Reconciling

  /// Updates `hold` to match the pin, or the absence of one, that vipguard has reported.
  mutating func observePin(_ context: inout HostingContext) {
    if let pin = addressPin.record?.pin { return adopt(pin, &context) }
    guard addressPin.isAbsent else { return }
    // Root has removed the address's pin, but not the unit's.
    if hold == nil, unit?.mayBePinned == true { unit?.stop(&context) }
    guard let current = hold, current.isPinned else { return }
    pinning.finishRequest(failure: addressPin.rejection ?? "vipguard no longer holds \(address)")
    (pinning.unpinUntil, pinning.isInherited) = (nil, false)
    if current.mayHaveLease { hold?.end = .guardGone }
    guard hold?.end == nil else { return }
    guard guarded?.channel.term != nil, matchesDefinition else { return endPinnedHold() }
    hold?.isPinned = false
    registerNotice(&context)
  }

  private mutating func adopt(_ pin: GuardPin, _ context: inout HostingContext) {
    if hold == nil {
      let token = pinning.marker?.assignment?.fencingToken ?? 0
      hold = Hold(
        term: pin.term, service: entry?.service ?? placeholder,
        token: token > pin.term.number ? token : nil, hasAddress: true)
      pinning.finishRequest(failure: "\(address) is already pinned on this host")
      pinning.isInherited = true
      hooks.adoptPinned(pinning.marker ?? .unknown, at: context.now)
      context.log(.notice, "keeps \(address), which is pinned on this host")
    }
    hold?.isPinned = true
    hold?.mayHaveLease = false
    guarded?.conflicts.clear()
    if pinning.unpinUntil == nil { hold?.term = pin.term }
    guard unit?.definition.name != pin.unit?.name else { return }
    unit?.close(&context)
    unit = pin.unit.map {
      ManagedUnit(ManagedSystemdUnit($0.name, stopSeconds: $0.stopSeconds), at: address, settings)
    }
  }

  /// Schedules an inherited pin's claim hook once the cluster confirms the pin. Until then, another
  /// host may have taken the address over while kvnode was down.
  mutating func startDeferredClaimHook() {
    guard hooks.isClaimDeferred, !pinning.isInherited, let hold, hold.end == nil,
      let service = entry?.service
    else { return }
    hooks.addressClaimed(service, token: entry?.hold?.token ?? hold.term.number)
  }

  /// Whether the unit and interface, which a lease cannot change, match the address's definition.
  private var matchesDefinition: Bool {
    unit?.definition.name == entry?.service.options.unit?.name
      && guarded?.channel.handshake.hello?.addresses[0].interface == entry?.service.interface
  }

  private mutating func endPinnedHold() {
    if let number = hold?.term.number, hold?.end == nil { hold?.end = .refused(number) }
  }

  /// The rules for vipguard, or nil if it must keep those that it has. A restarted kvnode knows no
  /// backend to be up, and would otherwise empty the load balancers of a pin.
  mutating func forwardingRules(at now: Instant) -> [PortForwardingRule]? {
    if isPinned && (pinning.isInherited || entry == nil || guarded?.isOutdated == true)
      || election.isActive && entry == nil
    {
      pinning.backendCheckDeadline = now + Limits.inheritedBackendsTimeout
      return nil
    }
    if let due = pinning.backendCheckDeadline, now < due, hold != nil, !balancers.isChecked {
      return nil
    }
    pinning.backendCheckDeadline = nil
    return balancers.rules
  }

  private mutating func checkPreviousHost(_ context: inout HostingContext) {
    // A stopping node has no entry. Keep the check's state, or the pin would be reported as absent.
    guard let entry else { return }
    let isOwn = entry.hold?.pin != nil && entry.hold?.node == settings.node
    pinning.previousHost.update(pinned: isOwn ? entry.hold?.number : nil, isHeld: hold != nil)
    guard pinning.previousHost.isBlocking else { return }
    let isUsable = guarded?.channel.readiness(.addressUsable, at: context.now).status == .isTrue
    if pinning.previousHost.takeDueProbe(canProbe: isUsable) {
      guarded?.channel.send(.detect, &context)
    }
  }

  mutating func advancePin(_ context: inout HostingContext) {
    checkPreviousHost(&context)
    if let until = pinning.unpinUntil, let hold, hold.end == nil {
      // Without vipguard the address stays pinned, and its unit should too.
      if addressPin.isKnown || unit?.isUnpinned == true {
        unit?.unpin(to: hold.term, until: until, &context)
      }
      if unit?.isUnpinned != false { guarded?.channel.unpin(to: hold.term, until: until, &context) }
    }
    guard let request = pinning.request else { return }
    if let failure = failure(of: request, at: context.now) {
      if request.isForced { endPinnedHold() }
      return pinning.finishRequest(failure: failure)
    }
    pinning.mark(address, currentMarker, &context)
    guard request.stage == .pinning else { return prepareForcedPin(request, &context) }
    guard pinning.markerWriteTask == nil, hold?.hasAddress == true else { return }
    if addressPin.record?.pin.isForced == true, !matchesDefinition || guarded?.isOutdated == true {
      endPinnedHold()
      return pinning.finishRequest(failure: "the definition of \(address) has changed")
    }
    let wanted = GuardPin(
      request.term, isForced: request.isForced,
      unit: addressPin.record?.pin.unit
        ?? unit.map { .init($0.definition.name, stopSeconds: $0.definition.stopSeconds) })
    guarded?.channel.pin(as: wanted, &context)
    if addressPin.isPossible { hold?.isPinned = true }
    guard addressPin.confirms(wanted) else { return }
    unit?.pin(as: wanted, &context)
    guard unit?.pin.confirms(wanted) != false else { return }
    context.log(.notice, "has pinned \(address); it does not fail over")
    pinning.finishRequest(failure: nil)
  }

  private func failure(of request: PinProgress.Request, at now: Instant) -> String? {
    guard entry != nil else { return "this node is stopping, or has no definition of \(address)" }
    let hasEnded = request.stage == .pinning && (hold == nil || hold?.end != nil)
    guard hasEnded || now >= request.deadline else { return nil }
    let health = readiness(at: now).health
    let fallback = hasEnded ? "this host does not hold \(address)" : "pinning \(address) timed out"
    return addressPin.rejection ?? unit?.pin.rejection
      ?? (health.state == .healthy ? fallback : health.remark)
  }

  /// Probes for another host that uses the address, even if the address table names a holder. If
  /// none responds, claims the address until the request's deadline.
  private mutating func prepareForcedPin(
    _ request: PinProgress.Request, _ context: inout HostingContext
  ) {
    guard guarded?.channel.readiness(.addressUsable, at: context.now).status == .isTrue else {
      pinning.request?.stage = .waiting
      return
    }
    if request.stage == .waiting {
      pinning.request?.stage = .probing
      guarded?.channel.send(.detect, &context)
    }
    guard request.stage == .probed, hold == nil, guarded?.canClaim == true, unit?.canStart != false,
      let service = entry?.service
    else { return }
    pinning.request?.stage = .pinning
    hold = Hold(term: request.term, service: service, token: request.token)
    forcedPin = request.token.map { (request.term, $0) }
    guarded?.channel.claim(request.term, until: request.deadline, isForced: true, &context)
  }

  /// Closes the channels of a stopping node, which leaves a pin in effect. The release hook is
  /// left to the next kvnode.
  mutating func leavePin(_ context: inout HostingContext) {
    unit?.close(&context)
    guarded?.channel.close(because: "", &context)
    (hold, unit, guarded) = (nil, nil, nil)
    hooks.abandon()
  }

  // MARK: Reporting

  mutating func reportPin(_ context: inout HostingContext) {
    if case let state = pinState(at: context.now), state != pinning.reported {
      pinning.reported = state
      context.report(.service(address, .hostPin(state)))
    }
    for failure in pinning.results {
      context.report(.service(address, .pinFinished(failure: failure)))
    }
    pinning.results = []
    guard !election.isActive, !isNodeStopping || !pinning.mayHaveCandidacy,
      isPinned || pinning.mayHaveCandidacy || pinning.reported == .absent && pinning.request == nil
    else { return }
    pinning.mark(address, isPinned ? currentMarker : nil, &context)
  }

  private func pinState(at now: Instant) -> HostPin {
    if let pin = addressPin.record?.pin {
      let isUnitPinned = unit.map { $0.pin.record?.pin == pin } ?? true
      let isComplete = isUnitPinned && addressPin.rejection == nil && hold?.end == nil
      return .present(
        .init(
          number: pin.term.number, isForced: pin.isForced, isComplete: isComplete,
          token: pin.isForced ? hold?.token : nil))
    }
    if isPinned || unit?.mayBePinned == true { return .unknown }
    if pinning.previousHost.isBlocking || election.isActive || pinning.mayHaveCandidacy {
      return .unknown
    }
    if pinning.reported == .absent || hold != nil || addressPin.isForeign { return .absent }
    if guarded?.isOutsideNetworks == true { return pinning.isMarked ? .unknown : .absent }
    // An earlier kvnode may have crashed while the unit of a released pin was stopping.
    let isUnitGone = unit.map { !$0.isControlled || $0.isUnpinned && $0.hasStopped(at: now) }
    return addressPin.isAbsent && isUnitGone != false ? .absent : .unknown
  }
}
