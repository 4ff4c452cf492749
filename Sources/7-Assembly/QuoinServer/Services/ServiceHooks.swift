import ClientProtocol
import Determinism
import Glibc
import NIOCore
import NetworkTypes
import NodeRuntime

/// When the hook of one address runs, and what its failures mean for this node's health.
final class ServiceHooks {
  var changed: () -> Void = {}
  /// Whether a failed claim is repeated. Hooks from before level 4 expect one run for each hold.
  private var retries = false
  /// Why the last claim or verification failed, for as long as that counts.
  private(set) var failure: String?

  private let runner: HookRunner
  private let setting: ServiceHost.Setting
  private var held: (subject: HookRunner.Subject, verifyInterval: TimeSpan?)?
  private var failures: UInt64 = 0
  private var next: Scheduled<Void>?

  init(_ runner: HookRunner, _ setting: ServiceHost.Setting) {
    self.runner = runner
    self.setting = setting
  }

  /// Why the hook cannot run on this host.
  func obstacle(to hook: String) -> String? {
    guard let programs = setting.programs else { return "this host has no addresses.programs" }
    return access("\(programs)/\(hook)", X_OK) == 0 ? nil : "\(programs)/\(hook) is missing"
  }

  func claimed(_ service: ServiceAddress, hold: UInt64) {
    guard let hook = service.hook else { return }
    let timeout = service.options.hookTimeout ?? ServiceOptions.defaultHookTimeout
    let subject = HookRunner.Subject(
      hook: hook, address: "\(service.address)", service: service.name, fencingToken: hold,
      timeoutMilliseconds: timeout.milliseconds)
    held = (subject, service.options.verifyInterval)
    run(.claim)
  }

  /// Runs the release of the hook that claimed, whatever the definition says by now.
  func released() {
    guard let subject = held.take()?.subject else { return }
    runner.run(.release, subject)
    // Only a claim can show that it works again, so the node must offer itself after a while.
    after(failure == nil ? nil : backOff(from: .seconds(30))) { $0.note(nil) }
  }

  /// The definition has changed. Earlier failures say nothing of it; the hook of a current hold
  /// stays, so that its release matches its claim.
  func define(_ options: ServiceOptions) {
    failures = 0
    let isChanged =
      (retries, held?.verifyInterval) != (options.hookFailureCounts, options.verifyInterval)
    retries = options.hookFailureCounts
    guard held != nil else {
      failure = nil
      return
    }
    held?.verifyInterval = options.verifyInterval
    if isChanged { scheduleNext() }
  }

  private func scheduleNext() {
    let interval = held?.verifyInterval
    guard failure != nil else { return after(interval) { $0.run(.verify) } }
    after(retries ? backOff(from: .seconds(5)) : interval) { $0.run(.claim) }
  }

  private func run(_ verb: HookRunner.Verb) {
    guard let subject = held?.subject else { return }
    next?.cancel()
    runner.run(verb, subject) { [weak self] failure in
      guard let self, held?.subject.fencingToken == subject.fencingToken else { return }
      failures = failure == nil ? 0 : failures + 1
      note(failure)
      scheduleNext()
    }
  }

  private func backOff(from first: TimeSpan) -> TimeSpan {
    first * (1 << min(max(failures, 1) - 1, 5))
  }

  private func note(_ failure: String?) {
    guard failure != self.failure else { return }
    self.failure = failure
    changed()
  }

  private func after(_ delay: TimeSpan?, _ body: @escaping (ServiceHooks) -> Void) {
    next?.cancel()
    next = delay.map { setting.loop.schedule(after: $0) { [weak self] in self.map(body) } }
  }
}
