internal import ClientProtocol
internal import Determinism

/// The health checks of an address on this host. Each counts its own passes and failures, and all
/// must pass.
struct ServiceCheckList: Sendable {
  private var checks: [ServiceCheck] = []

  /// The first of the worst results.
  var health: ServiceHealth {
    var summary = HealthSummary()
    for check in checks {
      guard var health = check.health, health.state != .healthy else { continue }
      health.remark = prefix(check) + health.remark
      summary.add(health)
    }
    return summary.health
  }

  var unitFailure: String? {
    checks.compactMap { check in check.unitFailure.map { prefix(check) + $0 } }.first
  }

  var nextDeadline: Instant { checks.reduce(.distantFuture) { min($0, $1.nextDeadline) } }

  private func prefix(_ check: ServiceCheck) -> String {
    checks.count > 1 ? check.probe.map { "check \($0.label): " } ?? "" : ""
  }

  mutating func reconcile(
    _ service: ServiceAddress?, unitRuns: Bool, _ context: inout HostingContext
  ) {
    let probes = service?.probes ?? []
    // Match by probe, so that a check keeps its result when another one is added or removed.
    var unused = exchange(&checks, with: [])
    for probe in probes {
      let index = unused.firstIndex { $0.probe == probe }
      checks.append(index.map { unused.remove(at: $0) } ?? ServiceCheck())
    }
    for var check in unused { check.reconcile(nil, of: nil, unitRuns: false, &context) }
    for (index, probe) in probes.enumerated() {
      var check = service?.check
      check?.probe = probe
      checks[index].reconcile(check, of: service, unitRuns: unitRuns, &context)
    }
  }

  mutating func takeDueRestart(at now: Instant) -> String? {
    let due = checks.indices.filter { checks[$0].takeDueRestart(at: now) != nil }
    return due.isEmpty ? nil : unitFailure
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    for index in checks.indices { checks[index].handle(event, &context) }
  }
}
