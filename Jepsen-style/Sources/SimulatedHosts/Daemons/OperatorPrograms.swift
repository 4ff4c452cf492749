internal import AddressHosting
package import ClientProtocol
internal import Determinism
internal import NetworkTypes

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
  /// The claims recorded on disk.
  private(set) var unreleased: [AssignmentHook] = []
  /// The backends that do not respond to this host.
  var unreachableBackends: [IPAddress] = []

  private let context: HostContext
  private let systemd: SimulatedSystemd?
  private let unitCheck: HealthCheck.Probe?
  private var passedLast: [HealthCheck.Probe] = []
  private var acquired = SortedMap<String, [UInt64]>()

  init(_ context: HostContext, systemd: SimulatedSystemd?, unitCheck: HealthCheck.Probe?) {
    (self.context, self.systemd, self.unitCheck) = (context, systemd, unitCheck)
  }

  func start(
    _ task: HostTask, as id: UInt32, in process: SimulatedProcess,
    completion: @escaping (HostingEvent) -> Void
  ) {
    var event = HostingEvent.finished(id, failure: nil)
    switch task {
    case .check(let probe):
      if probe == unitCheck, systemd?.isServing == false { return }
      if !passes(probe) { event = .finished(id, failure: "refused") }
    case .hook(let action, let hook):
      begin(action, hook)
      return process.schedule(within: .milliseconds(100)) { [self] in
        completion(.finished(id, failure: finish(action, hook)))
      }
    case .findHook, .findUnit: break
    case .readRegistrations: event = .registrations(id, [])
    }
    process.schedule(within: Limits.socketDelay) { [event] in completion(event) }
  }

  /// Records that the guard has confirmed a claim, without which no hook may run.
  func noteClaim(of address: IPAddress, as assignment: UInt64) {
    acquired["\(address)"] = (acquired["\(address)"] ?? []) + [assignment]
  }

  private func passes(_ probe: HealthCheck.Probe) -> Bool {
    if case .tcp(let address, _) = probe, unreachableBackends.contains(address) { return false }
    guard flaps else { return !failingChecks.contains(probe) }
    let passes = !passedLast.contains(probe)
    if passes { passedLast.append(probe) } else { passedLast.removeAll { $0 == probe } }
    return passes
  }

  /// Each `release` follows a `claim` of the same assignment, before the `claim` of another.
  private func begin(_ action: AddressHookScheduler.Action, _ hook: AssignmentHook) {
    let open = unreleased.first { $0.address == hook.address }
    let isAcquired = acquired[hook.address]?.contains(hook.fencingToken) == true
    guard isAcquired, open == hook || open == nil && action == .claim else {
      return context.reportViolation(
        "hook out of turn: \(context.name) runs \(action) for \(hook.address)")
    }
    if open == nil { unreleased.append(hook) }
    if action == .release { hookedAssignment = nil }
  }

  private func finish(_ action: AddressHookScheduler.Action, _ hook: AssignmentHook) -> String? {
    if action == .release {
      unreleased.removeAll { $0 == hook }
    } else if isHookBroken {
      failedHooks += 1
      return "failed"
    } else {
      hookedAssignment = hook.fencingToken
    }
    return nil
  }
}
