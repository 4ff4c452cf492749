import ClientProtocol
import Determinism
import Glibc
import NIOCore
import NetworkTypes
import NodeRuntime
import VirtualIP

/// Runs the hook of one address, as its `HookSchedule` says.
final class ServiceHooks {
  var changed: () -> Void = {}
  private(set) var schedule = HookSchedule()

  private let runner: HookRunner
  private let setting: ServiceHost.Setting
  /// The hook of the current hold. It outlasts a new definition, so that release matches claim.
  private var held: HookRunner.Subject?
  private var timer: Scheduled<Void>?

  init(_ runner: HookRunner, _ setting: ServiceHost.Setting) {
    self.runner = runner
    self.setting = setting
  }

  /// Why the hook cannot run on this host.
  func obstacle(to hook: String) -> String? {
    guard let programs = setting.programs else {
      return """
        addresses.programs is not set on this host; set it to the directory that contains the \
        hook \(hook)
        """
    }
    let path = "\(programs)/\(hook)"
    guard access(path, X_OK) != 0 else { return nil }
    return errno == ENOENT ? "\(path) is missing" : "\(path) is not executable by kvnode's user"
  }

  func claimed(_ service: ServiceAddress, hold: UInt64) {
    guard let hook = service.hook else { return }
    let timeout = service.options.hookTimeout ?? ServiceOptions.defaultHookTimeout
    let subject = HookRunner.Subject(
      hook: hook, address: "\(service.address)", service: service.name, fencingToken: hold,
      timeoutMilliseconds: timeout.milliseconds)
    held = subject
    update { schedule, _ in schedule.claimed(hold) }
    run(.claim, subject)
  }

  func released() {
    guard let subject = held.take() else { return }
    runner.run(.release, subject)
    update { $0.released(at: $1) }
  }

  func define(_ options: ServiceOptions) {
    schedule.define(options, at: BootClock.now())
    setTimer()
  }

  private func run(_ verb: HookSchedule.Verb, _ subject: HookRunner.Subject) {
    runner.run(verb, subject) { [weak self] failure in
      self?.update { $0.finished(subject.fencingToken, failure: failure, at: $1) }
    }
  }

  private func wake() {
    var verb: HookSchedule.Verb?
    update { verb = $0.wake(at: $1)?.verb }
    if let verb, let held { run(verb, held) }
  }

  private func update(_ change: (inout HookSchedule, Instant) -> Void) {
    let before = schedule.failure
    change(&schedule, BootClock.now())
    setTimer()
    if schedule.failure != before { changed() }
  }

  private func setTimer() {
    timer.take()?.cancel()
    guard schedule.nextDeadline != .distantFuture else { return }
    let delay = schedule.nextDeadline.since(BootClock.now())
    timer = setting.loop.schedule(after: delay) { [weak self] in self?.wake() }
  }
}
