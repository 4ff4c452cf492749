import ClientProtocol
import ClusterHarness
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("docs/reference/METRICS.md")
  struct MetricsPageTests {
    private static let root = #filePath.split(separator: "/", omittingEmptySubsequences: false)
      .dropLast(4).joined(separator: "/")

    private static func text(_ name: String) -> String {
      TextFile.read("\(root)/docs/\(name)")
    }

    /// Metrics that exist only after a VIP announcement on a real network, or only on a learner.
    private static let conditionalMetrics: Set = [
      "quoin_vip_announced_seconds_ago", "quoin_learner_lag_seconds", "quoin_disk_probe_seconds",
      "quoin_scheduling_delay_seconds",
    ]

    @Test("lists exactly the metrics of a leader, with their help texts")
    func metrics() async throws {
      try await Cluster.use { cluster in
        let leader = try #require(try await cluster.waitUntilServing().leader)
        let page =
          try RawConnection(cluster.endpoint(Int(leader.number))).exchange(.metrics)?.text ?? ""
        let document = Self.text("reference/METRICS.md")
        var exported: Set<String> = []
        for match in page.matches(of: /# HELP (\w+) ([^\n]+)\n# TYPE \w+ (\w+)/) {
          let (_, name, help, type) = match.output
          exported.insert(String(name))
          #expect(document.contains("\n| `\(name)` | \(type) | \(help) |"), "\(name)")
        }
        let listed = document.matches(of: /\n\| `(\w+)` \|/).map { String($0.output.1) }
        #expect(
          Set(listed).subtracting(Self.conditionalMetrics)
            == exported.subtracting(Self.conditionalMetrics))
      }
    }

    @Test(
      "has every metric that an alert or the dashboard uses",
      arguments: ["alerts.yaml", "grafana.json"])
    func uses(file: String) throws {
      let document = Self.text("reference/METRICS.md")
      for match in Self.text("monitoring/\(file)").matches(of: /quoin_[a-z_]+/) {
        let name = String(match.output).replacing(/_(bucket|count|sum)$/, with: "")
        #expect(document.contains("| `\(name)` |"), "\(name)")
      }
    }
  }
}
