internal import Determinism
internal import GuardProtocol
internal import UnitSupervision

/// systemd with one managed unit and its `PartOf=` members, behaving as `UnitHost` describes.
final class SimulatedSystemd {
  /// PID 1, which is frozen while it re-executes.
  private(set) var process: SimulatedProcess
  private(set) var units: [SimulatedUnit]
  private(set) var starts = 0
  private(set) var reexecutedAt: Instant?
  var isPermitted = false
  var pin: PinRecord?
  /// Called when a unit may have a new process.
  var onChange: () -> Void = {}
  private let context: HostContext

  init(unit name: String, _ context: HostContext) {
    self.context = context
    process = SimulatedProcess("systemd", context)
    let isWrapper = context.random.chance(1, in: 2)
    let service = SimulatedUnit(
      isWrapper ? "member.service" : name, hasStopPost: context.random.chance(1, in: 2),
      leavesWorker: context.random.chance(1, in: 8))
    units = (isWrapper ? [SimulatedUnit(wrapper: name)] : []) + [service]
  }

  var processes: [SimulatedUnit.Process] { units.flatMap { $0.processes(at: context.now) } }
  var isServing: Bool { units.allSatisfy { $0.responds(at: context.now) } }

  /// Runs systemctl. The result is nil if a re-execution broke its connection.
  func submit(
    _ request: SystemdRequest, from client: SimulatedProcess,
    completion: @escaping (UnitSnapshot?) -> Void
  ) {
    let respond = { result in client.schedule(within: Limits.systemctlDelay) { completion(result) }
    }
    if !process.isRunning, context.random.chance(1, in: 2) { return respond(nil) }
    process.schedule(within: Limits.systemctlDelay) { [unowned self] in
      guard client.isAlive else { return }
      switch request {
      case .query: break
      case .start:
        starts += 1
        update { $0.queue(.start) }
      case .stop(let names):
        let includesMembers = names.contains(units[0].status.name)
        update { if includesMembers || names.contains($0.status.name) { $0.queue(.stop) } }
      }
      respond(UnitSnapshot(units: units.map(\.status)))
    }
  }

  /// Changes every unit. systemd reacts as soon as it runs.
  func update(_ change: (inout SimulatedUnit) -> Void) {
    for index in units.indices { change(&units[index]) }
    if process.isRunning { advance() }
  }

  /// The supervisor's `ExecStopPost=`.
  func runKillScript(completion: @escaping () -> Void) {
    process.schedule(within: Limits.systemctlDelay) { [unowned self] in
      guard pin == nil else { return completion() }
      isPermitted = false
      update {
        $0.queue(.stop)
        $0.kill(at: context.now)
      }
      guard processes.isEmpty, units.allSatisfy(\.status.isDown) else {
        return runKillScript(completion: completion)
      }
      completion()
    }
  }

  func startBeforeTakeover() {
    isPermitted = true
    update { $0.queue(.start) }
    isPermitted = false
  }

  func reexecute(within longest: TimeSpan) {
    guard process.isRunning else { return }
    process.freeze()
    context.schedule(within: longest) { [self, process] in
      guard process.isAlive else { return }
      reexecutedAt = context.now
      process.thaw()
      advance()
    }
  }

  func losePower() {
    process.exit()
    process = SimulatedProcess("systemd", context)
    (isPermitted, pin) = (false, nil)
    update { $0.losePower() }
  }

  private func advance() {
    for index in units.indices {
      while units[index].advance(isPermitted: isPermitted, context) {
        context.note("systemd: \(units[index].status.name) is \(units[index].status.state)")
        onChange()
      }
      process.wake(at: units[index].nextChange(after: context.now)) { [unowned self] in advance() }
    }
  }
}
