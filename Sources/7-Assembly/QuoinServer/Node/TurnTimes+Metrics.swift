import HTTPAPI
import NodeRuntime

extension TurnTimes {
  /// Appends them as a histogram.
  func write(_ name: String, _ help: String, to page: inout MetricsPage) {
    page.begin(name, help, type: "histogram")
    var below: UInt64 = 0
    for (bound, count) in zip(Self.bounds, counts) {
      below += count
      page.sample("\(name)_bucket", labels: "le=\"\(Double(bound) / 1e3)\"", Double(below))
    }
    let total = counts.reduce(0, +)
    page.sample("\(name)_bucket", labels: "le=\"+Inf\"", Double(total))
    page.sample("\(name)_sum", Double(sum) / 1e9)
    page.sample("\(name)_count", Double(total))
  }
}
