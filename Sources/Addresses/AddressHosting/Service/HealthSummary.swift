internal import ClientProtocol
internal import GuardProtocol

/// Combines what is known about an address on this host into the health that the leader sees: the
/// first of the worst findings, or all remarks if nothing is wrong.
struct HealthSummary {
  private(set) var health = ServiceHealth(.healthy)

  mutating func add(_ finding: ServiceHealth?) {
    guard let finding else { return }
    if Self.severity(finding.state) > Self.severity(health.state) {
      health = finding
    } else if health.state == .healthy, !finding.remark.isEmpty {
      health.remark += (health.remark.isEmpty ? "" : "; ") + finding.remark
    }
  }

  mutating func add(_ condition: HostCondition?, ifFalse state: ServiceHealth.State) {
    guard let condition else { return }
    switch condition.status {
    case .isTrue: add(ServiceHealth(.healthy, condition.reason))
    case .isFalse: add(ServiceHealth(state, condition.reason))
    case .unknown: add(ServiceHealth(.unknown, condition.reason))
    }
  }

  private static func severity(_ state: ServiceHealth.State) -> Int {
    switch state {
    case .healthy: 0
    case .unknown: 1
    case .failing: 2
    case .unable: 3
    }
  }
}
