import HTTPAPI
import NodeRuntime

extension TurnTimes {
  /// Appends them as a histogram.
  func write(_ name: String, _ help: String, to page: inout MetricsPage) {
    page.begin(name, help, type: "histogram")
    page.histogram(
      name, bounds: Self.bounds.map { Double($0) / 1e3 }, counts: counts, sum: Double(sum) / 1e9)
  }
}
