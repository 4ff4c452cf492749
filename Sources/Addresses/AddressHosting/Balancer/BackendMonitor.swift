internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

/// Runs the health check of one backend.
///
/// In NAT mode, the holder connects from the load balancer's source address, as clients' packets
/// do. While that fails, it also connects from its own address. If only the latter works, the
/// backend lacks a return route. No other holder would do better, so the address must not move.
struct BackendMonitor: Sendable {
  let check: HealthCheck
  let host: String?
  let source: IPAddress?
  private var monitor: HealthMonitor
  private var comparison: HealthMonitor?
  /// Whether the check from this host's own address passed when the main check last failed. Nil
  /// until that is known.
  private var passesCheckFromHostAddress: Bool?

  /// - Parameter toleratedFailures: if given, the backend is assumed to be up, and stays so through
  ///   that many initial failures.
  init(_ check: HealthCheck, host: String?, source: IPAddress?, toleratedFailures: UInt8?) {
    (self.check, self.host, self.source) = (check, host, source)
    monitor = HealthMonitor(check, task: .checkBackend(check.probe, host: host, source: source))
    if let toleratedFailures { monitor.assumeHealthy(tolerating: toleratedFailures) }
  }

  var verdict: BalancerStatus.Verdict {
    guard monitor.health.state == .failing else {
      return monitor.health.state == .healthy ? .up : .pending
    }
    guard source != nil else { return .down }
    return passesCheckFromHostAddress.map { $0 ? .noReturnPath : .down } ?? .pending
  }

  var remark: String { monitor.health.remark }
  var nextDeadline: Instant {
    min(monitor.nextDeadline, comparison?.nextDeadline ?? .distantFuture)
  }

  func awaits(_ id: UInt32) -> Bool { monitor.running == id || comparison?.running == id }

  mutating func step(_ event: HostingEvent?, _ context: inout HostingContext) {
    let failures = monitor.consecutiveFailures
    if let event {
      monitor.handle(event, &context)
      comparison?.handle(event, &context)
    }
    monitor.reconcile(&context)
    guard source != nil, monitor.consecutiveFailures > 0 else {
      comparison?.cancel(&context)
      comparison = nil
      if monitor.health.state != .failing { passesCheckFromHostAddress = nil }
      return
    }
    if comparison == nil {
      var immediate = check
      (immediate.rise, immediate.fall) = (1, 1)
      comparison = HealthMonitor(
        immediate, task: .checkBackend(check.probe, host: host, source: nil))
    }
    comparison?.reconcile(&context)
    guard let state = comparison?.health.state, state != .unknown else { return }
    // Update only on a new failure: a recovering backend may pass the own-address check first.
    if passesCheckFromHostAddress == nil || monitor.consecutiveFailures > failures {
      passesCheckFromHostAddress = state == .healthy
    }
  }

  mutating func cancel(_ context: inout HostingContext) {
    monitor.cancel(&context)
    comparison?.cancel(&context)
  }
}
