internal import ClientProtocol
internal import Determinism

/// Runs a health check periodically. A check that times out fails.
struct HealthMonitor: Sendable {
  let check: HealthCheck
  private(set) var health = ServiceHealth(.unknown, "the first health check has not finished")
  private var tracker: HealthCheckTracker
  private var task: PeriodicTask
  private let graceEnd: Instant

  /// - Parameter graceEnd: until then, failures count only after a pass.
  init(_ check: HealthCheck, graceEnd: Instant = Instant(nanoseconds: 0)) {
    (self.check, self.graceEnd) = (check, graceEnd)
    tracker = HealthCheckTracker(check)
    task = PeriodicTask(.check(check.probe), every: check.interval, timeout: check.timeout)
  }

  var nextDeadline: Instant { task.nextDeadline }

  mutating func reconcile(_ context: inout HostingContext) {
    guard task.reconcile(&context) else { return }
    record("no response within \(check.timeout.milliseconds) ms", at: context.now)
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    guard case .finished(let id, let failure) = event, task.finish(id, &context) else { return }
    record(failure, at: context.now)
  }

  mutating func cancel(_ context: inout HostingContext) { task.cancel(&context) }

  private mutating func record(_ failure: String?, at now: Instant) {
    if let failure, tracker.health == nil, now < graceEnd {
      health = ServiceHealth(.unknown, "the service is starting: \(failure)")
    } else {
      health = tracker.record(failure)
    }
  }
}
