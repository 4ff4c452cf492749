internal import ClientProtocol
internal import Determinism

/// Runs a health check periodically. A check that times out fails.
struct HealthMonitor: Sendable {
  let check: HealthCheck
  private(set) var health = ServiceHealth(.unknown, "the first health check has not finished")
  private(set) var consecutiveFailures = 0
  private var tracker: HealthCheckTracker
  private var task: PeriodicTask
  private let graceEnd: Instant

  /// - Parameter graceEnd: until then, failures count only after a pass.
  init(_ check: HealthCheck, task: HostTask? = nil, graceEnd: Instant = Instant(nanoseconds: 0)) {
    (self.check, self.graceEnd) = (check, graceEnd)
    tracker = HealthCheckTracker(check)
    self.task = PeriodicTask(
      task ?? .check(check.probe), every: check.interval, timeout: check.timeout)
  }

  mutating func assumeHealthy(tolerating failures: UInt8) {
    health = tracker.assumeHealthy(tolerating: failures)
  }

  var running: UInt32? { task.running }
  var nextDeadline: Instant { task.nextDeadline }

  mutating func reconcile(_ context: inout HostingContext) {
    guard task.reconcile(&context) else { return }
    record("no response within \(check.timeout.milliseconds) ms", at: context.now)
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    if case .programFailed(let id, let failure, let output) = event, task.finish(id, &context) {
      record(failure, output: output, at: context.now)
    }
    guard case .finished(let id, let failure) = event, task.finish(id, &context) else { return }
    record(failure, at: context.now)
  }

  mutating func cancel(_ context: inout HostingContext) { task.cancel(&context) }

  private mutating func record(_ failure: String?, output: String = "", at now: Instant) {
    consecutiveFailures = failure == nil ? 0 : consecutiveFailures + 1
    if let failure, tracker.health == nil, now < graceEnd {
      health = ServiceHealth(.unknown, "the service is starting: \(failure)")
    } else {
      health = tracker.record(failure, output: output)
    }
  }
}
