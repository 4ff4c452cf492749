internal import AddressHosting
package import ClientProtocol
internal import Determinism
package import NetworkTypes

/// The health checks and hook programs of one host. It also verifies the order of the hooks.
package final class OperatorPrograms {
  /// The checks of services that are down on this host.
  package var failingChecks: [HealthCheck.Probe] = []
  /// Whether every check alternates between passing and failing.
  package var flaps = false
  /// Whether the hook fails on `claim` and `verify`.
  package var isHookBroken = false
  package private(set) var failedHooks = 0
  /// The assignment whose claim hook has succeeded, until its release hook starts.
  package private(set) var hookedAssignment: UInt64?
  /// The fencing token of the latest claim hook for an address that needs no quorum.
  package private(set) var electedToken: UInt64 = 0
  /// The claims recorded on disk.
  private(set) var unreleased: [AssignmentHook] = []
  private(set) var markedAsPinned = SortedMap<IPAddress, PinMarker>()

  private let kernel: SimulatedKernel
  private let segment: SimulatedSegment
  private var context: HostContext { kernel.context }
  private let systemd: SimulatedSystemd?
  private let unitCheck: HealthCheck.Probe?
  private var passedLast: [HostTask] = []
  private var acquired = SortedMap<String, [UInt64]>()
  /// The fencing tokens by assignment number. A forced pin can share its number with a log index.
  private var tokens = SortedMap<UInt64, [UInt64]>()

  init(
    _ kernel: SimulatedKernel, on segment: SimulatedSegment, systemd: SimulatedSystemd?,
    unitCheck: HealthCheck.Probe?
  ) {
    (self.kernel, self.segment, self.systemd, self.unitCheck) = (
      kernel, segment, systemd, unitCheck
    )
  }

  func start(
    _ task: HostTask, as id: UInt32, in process: SimulatedProcess,
    completion: @escaping (HostingEvent) -> Void
  ) {
    var event = HostingEvent.finished(id, failure: nil)
    let refused = HostingEvent.finished(id, failure: "refused")
    switch task {
    case .check(let probe):
      if probe == unitCheck, systemd?.isServing == false { return }
      if !passes(task, isUp: !failingChecks.contains(probe)) { event = refused }
    case .checkBackend(let probe, _, let source):
      guard case .tcp(let backend, _) = probe else { preconditionFailure("only TCP is modeled") }
      if !passes(task, isUp: !kernel.unreachableBackends.contains(backend)) {
        event = refused
      } else if let source, !segment.returnsReplies(of: backend, to: source, at: kernel) {
        // The check times out.
        return
      }
    case .probeBalancer(let address, let rule, let target):
      guard segment.connects(kernel, to: address, rule.listener, target: target) else { return }
    case .hook(let action, var hook):
      hook.runsWithoutDisk = nil
      begin(action, hook)
      return process.schedule(within: .milliseconds(100)) { [self, hook] in
        completion(.finished(id, failure: finish(action, hook)))
      }
    case .markPinned(let address, let marker): markedAsPinned[address] = marker
    case .findHook, .findUnit: break
    case .readRegistrations: event = .registrations(id, [])
    }
    process.schedule(within: Limits.socketDelay) { [event] in completion(event) }
  }

  /// The number with which this host last claimed the address.
  package func latestClaim(of address: IPAddress) -> UInt64? { acquired["\(address)"]?.last }

  /// Records that the guard has confirmed a claim, without which no hook may run.
  func noteClaim(of address: IPAddress, as assignment: UInt64) {
    acquired["\(address)"] = (acquired["\(address)"] ?? []) + [assignment]
  }

  func noteToken(_ token: UInt64?, of assignment: UInt64) {
    let (known, token) = (tokens[assignment] ?? [], token ?? assignment)
    if !known.contains(token) { tokens[assignment] = known + [token] }
  }

  /// The confirmed claim whose token the hook has been given.
  private func assignment(of hook: AssignmentHook) -> UInt64? {
    acquired[hook.address]?.last { (tokens[$0] ?? [$0]).contains(hook.fencingToken) }
  }

  private func passes(_ check: HostTask, isUp: Bool) -> Bool {
    guard flaps else { return isUp }
    let passes = !passedLast.contains(check)
    if passes { passedLast.append(check) } else { passedLast.removeAll { $0 == check } }
    return passes
  }

  /// Each `release` follows a `claim` of the same assignment, before the `claim` of another.
  private func begin(_ action: AddressHookScheduler.Action, _ hook: AssignmentHook) {
    var open = unreleased.first { $0.address == hook.address }
    open?.hasSucceeded = nil
    let isAcquired = assignment(of: hook) != nil
    guard isAcquired, open == hook || open == nil && action == .claim else {
      return context.reportViolation(
        "hook out of turn: \(context.name) runs \(action) for \(hook.address)")
    }
    if action != .verify { record(hook) }
    if action == .release, !isElected(hook) { hookedAssignment = nil }
    if action == .claim, isElected(hook) { electedToken = hook.fencingToken }
  }

  private func isElected(_ hook: AssignmentHook) -> Bool {
    segment.elected.contains { "\($0)" == hook.address }
  }

  private func finish(_ action: AddressHookScheduler.Action, _ hook: AssignmentHook) -> String? {
    if action == .release {
      unreleased.removeAll { $0.address == hook.address }
    } else if isHookBroken {
      failedHooks += 1
      return "failed"
    } else {
      if !isElected(hook) { hookedAssignment = assignment(of: hook) }
      if action == .claim { record(hook, hasSucceeded: true) }
    }
    return nil
  }

  private func record(_ hook: AssignmentHook, hasSucceeded: Bool? = nil) {
    var hook = hook
    hook.hasSucceeded = hasSucceeded
    unreleased = unreleased.filter { $0.address != hook.address } + [hook]
  }
}
