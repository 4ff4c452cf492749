internal import ClientProtocol
internal import Determinism

/// Decides when one of an address's health checks runs on this host.
///
/// A managed unit runs only on the holder, so its network and process checks do too, and start
/// afresh with the unit. Every other check runs on every node.
struct ServiceCheck: Sendable {
  /// What the runs of a unit have shown since this process learned the check's definition.
  private struct History: Sendable {
    var check: HealthCheck?
    var hasPassed = false
    var hasFailed = false
    var restartDelay = Limits.firstRestartDelay
  }

  private var history = History()
  private var restartAt: Instant?
  private var monitor: HealthMonitor?
  private var followsUnit = false

  var probe: HealthCheck.Probe? { history.check?.probe }

  /// Nil while no check runs.
  var health: ServiceHealth? {
    guard var health = monitor?.health else { return nil }
    // Only add a hint. A wrong check looks like a broken unit, so the failover must not wait.
    if history.hasFailed, !history.hasPassed {
      health.remark += "; the check has never passed on this host: verify --check and --start-grace"
    }
    return health
  }

  var nextDeadline: Instant {
    min(monitor?.nextDeadline ?? .distantFuture, restartAt ?? .distantFuture)
  }

  /// Why the unit fails its check. No check can show that it has recovered once it is stopped.
  var unitFailure: String? { followsUnit && health?.state == .failing ? health?.remark : nil }

  /// - Parameter unitRuns: false while the unit is stopped, starting or restarting.
  mutating func reconcile(
    _ check: HealthCheck?, of service: ServiceAddress?, unitRuns: Bool,
    _ context: inout HostingContext
  ) {
    followsUnit = service?.options.unit != nil && check?.probe.needsRunningService == true
    if check != history.check { history = History(check: check) }
    let wanted = followsUnit && !unitRuns ? nil : check
    if wanted != monitor?.check {
      monitor?.cancel(&context)
      let grace = service?.options.startGrace ?? ServiceAddressOptions.defaultStartGrace
      monitor = wanted.map {
        HealthMonitor($0, graceEnd: context.now + (followsUnit ? grace : .zero))
      }
    }
    monitor?.reconcile(&context)
    if health?.state == .healthy {
      (history.hasPassed, history.restartDelay) = (true, Limits.firstRestartDelay)
    }
    if unitFailure == nil {
      restartAt = nil
    } else if restartAt == nil {
      (history.hasFailed, restartAt) = (true, context.now + history.restartDelay)
    }
  }

  /// Returns the unit's failure once it has lasted long enough for a restart.
  mutating func takeDueRestart(at now: Instant) -> String? {
    guard let due = restartAt, now >= due else { return nil }
    restartAt = nil
    history.restartDelay = min(history.restartDelay * 2, Limits.maxRestartDelay)
    return unitFailure
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    monitor?.handle(event, &context)
  }
}
