import ClientProtocol
import Determinism
import Glibc
import NIOCore
import NetworkTypes
import NodeRuntime
import VirtualIP

/// Runs the claim, verify and release hooks of one service address at the times set by its
/// `AddressHookScheduler`.
final class ServiceAddressHooks {
  var changed: () -> Void = {}
  private(set) var schedule = AddressHookScheduler()

  private let runner: HookRunner
  private let context: LocalServiceAddressManager.SharedDependencies
  /// The hook program and arguments that were used when this node acquired the address, if any.
  /// They are kept when the configuration changes, so that the same program is run to release the
  /// address.
  private var held: HookRunner.AssignmentHook?
  private var timer: Scheduled<Void>?

  init(_ runner: HookRunner, _ context: LocalServiceAddressManager.SharedDependencies) {
    self.runner = runner
    self.context = context
  }

  /// Why the hook cannot run on this host.
  func problem(with hook: String) -> String? {
    guard let programs = context.programs else {
      return """
        addresses.programs is not set on this host; set it to the directory that contains the \
        hook \(hook)
        """
    }
    let path = "\(programs)/\(hook)"
    guard access(path, X_OK) != 0 else { return nil }
    return errno == ENOENT ? "\(path) is missing" : "\(path) is not executable by kvnode's user"
  }

  func claimed(_ service: ServiceAddress, assignment: UInt64) {
    guard let hook = service.hook else { return }
    let timeout = service.options.hookTimeout ?? ServiceAddressOptions.defaultHookTimeout
    let claim = HookRunner.AssignmentHook(
      hook: hook, address: "\(service.address)", service: service.name, fencingToken: assignment,
      timeoutMilliseconds: timeout.milliseconds)
    held = claim
    update { schedule, _ in schedule.claimed(assignment) }
    run(.claim, claim)
  }

  func released() {
    guard let claim = held.take() else { return }
    runner.run(.release, claim)
    update { $0.released(at: $1) }
  }

  func configure(_ options: ServiceAddressOptions) {
    schedule.configure(options, at: BootClock.now())
    setTimer()
  }

  private func run(_ action: AddressHookScheduler.Action, _ claim: HookRunner.AssignmentHook) {
    runner.run(action, claim) { [weak self] failure in
      self?.update { $0.finished(claim.fencingToken, failure: failure, at: $1) }
    }
  }

  private func runDueAction() {
    var action: AddressHookScheduler.Action?
    update { action = $0.takeDueAction(at: $1)?.verb }
    if let action, let held { run(action, held) }
  }

  private func update(_ change: (inout AddressHookScheduler, Instant) -> Void) {
    let before = schedule.failure
    change(&schedule, BootClock.now())
    setTimer()
    if schedule.failure != before { changed() }
  }

  private func setTimer() {
    timer.take()?.cancel()
    guard schedule.nextDeadline != .distantFuture else { return }
    let delay = schedule.nextDeadline.since(BootClock.now())
    timer = context.loop.schedule(after: delay) { [weak self] in self?.runDueAction() }
  }
}
