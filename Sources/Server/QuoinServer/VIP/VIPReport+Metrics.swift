import ClientProtocol
import HTTPAPI

extension VIPReport {
  /// Writes the VIP metrics, if a VIP is configured.
  func write(to page: inout MetricsPage) {
    guard mode != .none else { return }
    page.begin("quoin_vip_tier", "1 for the fencing mechanism in use.", type: "gauge")
    for tier in FencingTier.allCases {
      page.sample("quoin_vip_tier", labels: "tier=\"\(tier.rawValue)\"", tier == self.tier ? 1 : 0)
    }
    page.gauge(
      "quoin_vip_lease_left_seconds", "Time until the virtual IP lease expires unless renewed.",
      Double(leaseLeftMilliseconds ?? 0) / 1000)
    if let announcedMillisecondsAgo {
      page.gauge(
        "quoin_vip_announced_seconds_ago", "Time since this node last announced the virtual IP.",
        Double(announcedMillisecondsAgo) / 1000)
    }
    page.counter(
      "quoin_vip_conflicts_total", "Times another host was detected using the virtual IP.",
      conflicts)
  }
}
