internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

/// Runs the hooks of one address, one at a time.
///
/// Each assignment for which `claim` has run gets one `release`, before any later `claim`. Nothing
/// queues up: an assignment that ends before its turn runs no hook at all.
struct AddressHooks: Sendable {
  private var schedule: AddressHookScheduler
  /// The hook of the assignment that is held. A new definition does not change it.
  private(set) var wanted: AssignmentHook?
  /// The hook whose `claim` has run, and whose `release` has not.
  private var claimed: AssignmentHook?
  private var hasClaimSucceeded: Bool
  private var isReleaseDue: Bool
  /// Whether an inherited pin has no record of its hook, and so still needs `addressClaimed`.
  private(set) var isClaimDeferred = false
  private var running: (id: UInt32, action: AddressHookScheduler.Action, hook: AssignmentHook)?
  private var runsWithoutDisk = false
  private var finder: PeriodicTask?
  /// Why the hook cannot run on this host.
  private(set) var setupFailure: String?

  init(firstRetry: TimeSpan, unreleased: AssignmentHook?) {
    schedule = AddressHookScheduler(firstRetry: firstRetry)
    (claimed, isReleaseDue) = (unreleased, unreleased != nil)
    hasClaimSucceeded = unreleased?.hasSucceeded == true
    claimed?.hasSucceeded = nil
    claimed?.runsWithoutDisk = nil
  }

  /// Nil if nothing is wrong.
  var health: ServiceHealth? {
    if let health = schedule.health(setupFailure: setupFailure) { return health }
    guard isClaimDeferred, finder != nil else { return nil }
    return ServiceHealth(.unknown, "the claim hook waits until the cluster confirms the pin")
  }

  var isIdle: Bool { running == nil && claimed == nil }

  var nextDeadline: Instant {
    min(
      running == nil ? schedule.nextDeadline : .distantFuture,
      finder?.nextDeadline ?? .distantFuture)
  }

  mutating func configure(_ service: ServiceAddress?, _ context: inout HostingContext) {
    if let service { schedule.configure(service.options, at: context.now) }
    runsWithoutDisk = service?.options.isQuorumOptional ?? runsWithoutDisk
    let task = service?.hook.map(HostTask.findHook)
    guard task != finder?.task else { return }
    finder?.cancel(&context)
    finder = task.map { PeriodicTask($0, every: Limits.fileCheckInterval) }
    setupFailure = nil
  }

  mutating func addressClaimed(_ service: ServiceAddress, token: UInt64) {
    isClaimDeferred = false
    guard let hook = service.hook else { return }
    let timeout = service.options.hookTimeout ?? ServiceAddressOptions.defaultHookTimeout
    wanted = AssignmentHook(
      hook: hook, address: "\(service.address)", service: service.name, fencingToken: token,
      timeoutMilliseconds: timeout.milliseconds)
    schedule.claimed(token)
  }

  mutating func addressReleased(at now: Instant) {
    isClaimDeferred = false
    guard wanted.take() != nil else { return }
    isReleaseDue = claimed != nil
    schedule.released(at: now)
  }

  /// Continues the assignment that an earlier kvnode has pinned. A claim that succeeded is not
  /// repeated, because another host may have taken over since.
  mutating func adoptPinned(_ marker: PinMarker, at now: Instant) {
    isClaimDeferred = marker == .unknown
    guard let hook = marker.assignment else { return }
    wanted = hook
    schedule.claimed(hook.fencingToken)
    resumeClaim(at: now)
  }

  /// Keeps the result of an earlier kvnode's `claim`, if that was for the hold that goes on.
  mutating func resumeClaim(at now: Instant) {
    // If these differ, this hook's `claim` never ran: an earlier assignment's hooks were running.
    guard let hook = wanted, claimed == hook else { return }
    isReleaseDue = false
    let failure = hasClaimSucceeded ? nil : "the claim hook had not succeeded when kvnode stopped"
    schedule.finished(hook.fencingToken, failure: failure, at: now)
  }

  /// Runs no more hooks. The claim stays on disk.
  mutating func abandon() {
    (wanted, claimed, isReleaseDue, isClaimDeferred) = (nil, nil, false, false)
  }

  mutating func reconcile(mayRelease: Bool, _ context: inout HostingContext) {
    finder?.reconcile(&context)
    guard running == nil else { return }
    if isReleaseDue, mayRelease, let hook = claimed.take() {
      isReleaseDue = false
      run(.release, hook, &context)
    } else if claimed == nil, let wanted {
      claimed = wanted
      run(.claim, wanted, &context)
    } else if let due = schedule.takeDueAction(at: context.now), let wanted {
      run(due.verb, wanted, &context)
    }
  }

  private mutating func run(
    _ action: AddressHookScheduler.Action, _ hook: AssignmentHook, _ context: inout HostingContext
  ) {
    if action == .claim { hasClaimSucceeded = false }
    var task = hook
    if runsWithoutDisk { task.runsWithoutDisk = true }
    running = (context.start(.hook(action, task)), action, hook)
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    guard case .finished(let id, let failure) = event else { return }
    if finder?.finish(id, &context) == true { setupFailure = failure }
    guard id == running?.id, let (_, action, hook) = running.take() else { return }
    context.forget(id)
    if failure != nil || action != .verify {
      let command = "\(hook.hook) \(action.rawValue) \(hook.address) \(hook.service)"
      context.log(failure == nil ? .info : .error, "hook: \(command) \(failure ?? "succeeded")")
    }
    guard action != .release else { return }
    if action == .claim { hasClaimSucceeded = failure == nil }
    let reason = failure.map { "the \(action.rawValue) hook \($0)" }
    schedule.finished(hook.fencingToken, failure: reason, at: context.now)
  }
}
