internal import ClientProtocol
internal import Determinism

/// Decides when an address's health check runs on this host.
///
/// A managed unit runs only on the holder, so its network check does too, and starts afresh with
/// the unit. Every other check runs on every node.
struct ServiceCheck: Sendable {
  private var monitor: HealthMonitor?
  private var followsUnit = false

  /// Nil while no check runs.
  var health: ServiceHealth? { monitor?.health }
  var nextDeadline: Instant { monitor?.nextDeadline ?? .distantFuture }

  /// Why the unit fails its check. No check can show that it has recovered once it is stopped.
  var unitFailure: String? { followsUnit && health?.state == .failing ? health?.remark : nil }

  /// - Parameter unitRuns: false while the unit is stopped, starting or restarting.
  mutating func reconcile(
    _ service: ServiceAddress?, unitRuns: Bool, _ context: inout HostingContext
  ) {
    followsUnit = service?.options.unit != nil
    if case .program = service?.check?.probe { followsUnit = false }
    let wanted = followsUnit && !unitRuns ? nil : service?.check
    if wanted != monitor?.check {
      monitor?.cancel(&context)
      let grace = service?.options.startGrace ?? ServiceAddressOptions.defaultStartGrace
      monitor = wanted.map {
        HealthMonitor($0, graceEnd: context.now + (followsUnit ? grace : .zero))
      }
    }
    monitor?.reconcile(&context)
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    monitor?.handle(event, &context)
  }
}
