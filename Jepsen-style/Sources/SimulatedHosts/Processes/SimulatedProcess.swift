internal import Determinism

/// One run of a program. Its work waits while it is frozen, and is dropped once it has exited.
final class SimulatedProcess {
  let context: HostContext
  private let name: String
  private(set) var isAlive = true
  private(set) var frozenSince: Instant?
  private var backlog: [() -> Void] = []
  private var timerDeadline = Instant.distantFuture
  private var wakeups = (at: Instant.distantFuture, count: 0)

  init(_ name: String, _ context: HostContext) { (self.name, self.context) = (name, context) }

  var isRunning: Bool { isAlive && frozenSince == nil }

  func run(_ work: @escaping () -> Void) {
    guard isAlive else { return }
    if frozenSince == nil { work() } else { backlog.append(work) }
  }

  func schedule(at time: Instant, _ work: @escaping () -> Void) {
    context.schedule(at: time) { self.run(work) }
  }

  func schedule(within longest: TimeSpan, _ work: @escaping () -> Void) {
    context.schedule(within: longest) { self.run(work) }
  }

  /// Arms the process's only timer, unless it already fires sooner.
  func wake(at deadline: Instant, _ work: @escaping () -> Void) {
    guard deadline < timerDeadline else { return }
    timerDeadline = deadline
    schedule(at: deadline) { [self] in
      guard timerDeadline == deadline else { return }
      timerDeadline = .distantFuture
      let now = context.now
      wakeups = (now, wakeups.at == now ? wakeups.count + 1 : 0)
      guard wakeups.count < Limits.wakeupsPerInstant else {
        return context.reportViolation("busy loop: \(name) on \(context.name)")
      }
      work()
    }
  }

  func freeze() { frozenSince = frozenSince ?? context.now }

  func thaw() {
    frozenSince = nil
    let missed = backlog
    backlog = []
    for work in missed { run(work) }
  }

  func exit() {
    isAlive = false
    backlog = []
  }
}
