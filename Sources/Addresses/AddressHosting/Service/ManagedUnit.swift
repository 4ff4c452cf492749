internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes
internal import RaftTypes

/// Runs an address's systemd unit through its supervisor, and knows whether it may still run.
struct ManagedUnit: Sendable {
  /// The unit's name and stop timeout. While the timeout is changing, the longer one applies.
  private(set) var definition: ManagedSystemdUnit
  private var wanted: GuardHello
  private var channel: GuardClient
  private var finder: PeriodicTask
  /// Whether root has not allowed the unit on this host.
  private var isForbidden = false
  /// When the supervisor was first asked to stop whatever ran before.
  private var controlledSince: Instant?
  private var hasConfirmedStop = false
  /// The supervisor's last report of processes that run without a lease. It does not expire.
  private var survivors: String?
  /// Why the unit ended under the current lease.
  private(set) var failure: String?

  init(
    _ definition: ManagedSystemdUnit, at address: IPAddress, _ settings: ServiceAddressHost.Settings
  ) {
    self.definition = definition
    wanted = Self.hello(definition, at: address, settings)
    channel = GuardClient(to: .unit(definition.name), handshake: .serve(wanted))
    finder = PeriodicTask(.findUnit(definition.name), every: Limits.fileCheckInterval)
  }

  /// Builds the supervisor's handshake, whose `lifetimeSeconds` carries the unit's stop timeout.
  private static func hello(
    _ definition: ManagedSystemdUnit, at address: IPAddress, _ settings: ServiceAddressHost.Settings
  ) -> GuardHello {
    settings.hello(
      [.init(address: address, interface: "lo")],
      lifetimeSeconds: GuardHello.lifetime(clamping: UInt64(definition.stopSeconds)))
  }

  /// Applies a new stop timeout without restarting the unit. Ignores a definition that names a
  /// different unit; the caller must then replace this value.
  mutating func configure(
    _ new: ManagedSystemdUnit?, at address: IPAddress, _ settings: ServiceAddressHost.Settings
  ) {
    guard let new, new.name == definition.name else { return }
    wanted = Self.hello(new, at: address, settings)
    if new.stopSeconds > definition.stopSeconds { definition = new }
  }

  var isOutdated: Bool { channel.handshake.hello != wanted || channel.pendingUpdate != nil }
  var isConfirmed: Bool { channel.uses(wanted) }

  var updateProblem: ServiceHealth? {
    channel.updateRejection.map {
      ServiceHealth(.healthy, "cannot change the stop timeout: \($0.reason)")
    }
  }

  // MARK: Conditions

  /// Whether the unit could be started here.
  func readiness(at now: Instant) -> HostCondition {
    let kind = HostCondition.Kind.unitManageable
    if isForbidden, !channel.isReady {
      let reason = "\(definition.name) is not allowed on this host (kvctl setup --unit)"
      return HostCondition(kind, .isFalse, reason, at: now)
    }
    let manageable = channel.readiness(kind, at: now)
    guard manageable.status != .isFalse, channel.term == nil else { return manageable }
    if let survivors { return HostCondition(kind, .unknown, survivors, at: now) }
    return manageable.status == .isTrue ? channel.condition(.unitContained, at: now) : manageable
  }

  func warning(at now: Instant) -> String? { channel.condition(.unitManageable, at: now).warning }

  /// Nil unless the unit should be running.
  func activity(at now: Instant) -> HostCondition? {
    switch channel.phase {
    case .claiming: HostCondition(.unitActive, .unknown, "\(definition.name) is starting", at: now)
    case .holding: channel.condition(.unitActive, at: now)
    case .free, .releasing: nil
    }
  }

  /// By this time the unit has been killed, even if nobody confirms it.
  private var killDeadline: Instant? { channel.leaseEnd.map { $0 + definition.stopTimeout } }

  func isPastKillDeadline(at now: Instant) -> Bool { now >= killDeadline ?? now }

  func hasStopped(at now: Instant) -> Bool { survivors == nil && isPastKillDeadline(at: now) }

  /// Whether the unit may still be running here, so that no other host may start it yet.
  /// - Parameter isFirstTakeover: whether the address has never had a holder. The unit may then be
  ///   running without a lease, so no deadline ends it.
  func blocksTakeover(isFirstTakeover: Bool, at now: Instant) -> Bool {
    if survivors != nil || channel.term == nil && !hasStopped(at: now) { return true }
    guard !hasConfirmedStop, !isForbidden else { return false }
    guard !isFirstTakeover else { return true }
    return controlledSince.map { now < $0 + definition.stopTimeout } ?? false
  }

  // MARK: The lease

  var canStart: Bool { channel.isReady && channel.phase == .free }

  mutating func start(_ term: Term, until: Instant, _ context: inout HostingContext) {
    guard canStart else {
      failure = "cannot start \(definition.name): it has no supervisor"
      return
    }
    channel.claim(term, until: until, &context)
  }

  mutating func renew(_ term: Term, until: Instant, _ context: inout HostingContext) {
    channel.renew(term, until: until, &context)
  }

  var isLeased: Bool { channel.term != nil }

  mutating func stop(_ context: inout HostingContext) {
    failure = nil
    channel.release(&context)
  }

  mutating func close(_ context: inout HostingContext) {
    finder.cancel(&context)
    channel.close(because: "", &context)
  }

  // MARK: The pin

  var pin: PinEvidence { channel.pin }
  var isControlled: Bool { controlledSince != nil }
  var isUnpinned: Bool { isForbidden && !channel.isReady || pin.isAbsent && hasConfirmedStop }
  var mayBePinned: Bool { pin.isPossible && !isUnpinned }

  mutating func pin(as wanted: GuardPin, _ context: inout HostingContext) {
    channel.pin(as: wanted, &context)
  }

  mutating func unpin(to term: Term, until: Instant, _ context: inout HostingContext) {
    channel.unpin(to: term, until: until, &context)
  }

  // MARK: Observing

  func nextDeadline(after now: Instant) -> Instant {
    let search = channel.isReady ? .distantFuture : finder.nextDeadline
    guard let controlledSince else { return search }
    return min(
      search, channel.nextDeadline(after: now), killDeadline?.ifAfter(now) ?? .distantFuture,
      (controlledSince + definition.stopTimeout).ifAfter(now))
  }

  /// - Parameter mayTakeControl: whether the address is Quoin's. Taking control stops the unit,
  ///   which until then may be serving the address under other software.
  mutating func reconcile(mayTakeControl: Bool, _ context: inout HostingContext) {
    if !channel.isReady { finder.reconcile(&context) }
    if mayTakeControl, controlledSince == nil { controlledSince = context.now }
    if controlledSince != nil, let change = channel.reconcile(&context) { apply(change) }
    channel.update(to: wanted, &context)
    if isConfirmed {
      definition = ManagedSystemdUnit(definition.name, stopSeconds: wanted.lifetimeSeconds)
    }
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    if case .finished(let id, let failure) = event, finder.finish(id, &context) {
      isForbidden = failure != nil
      // Root no longer allows the unit, so no supervisor will ever clear `survivors`.
      if isForbidden { survivors = nil }
    }
    if let change = channel.handle(event, &context) { apply(change) }
    guard case .reply(_, .condition(let condition)) = event else { return }
    if condition.kind == .unitContained, condition.status != .unknown {
      survivors = condition.status == .isTrue ? nil : condition.reason
    }
  }

  private mutating func apply(_ change: GuardClient.Change) {
    let name = definition.name
    switch change {
    case .ready:
      (hasConfirmedStop, isForbidden) = (true, false)
      if mayBePinned { failure = nil }
    // A lease that came or was renewed too late is not the unit's fault.
    case .rejected(_, .late), .lost(_, .expired): break
    case .rejected(_, let rejection): failure = "cannot start \(name): \(rejection)"
    case .lost: failure = "\(name) stopped or failed to start; see journalctl -u \(name)"
    case .closed(.claiming), .closed(.holding): failure = "the supervisor of \(name) exited or hung"
    case .closed(.free), .closed(.releasing), .claimed, .detected, .draining: break
    }
  }
}
