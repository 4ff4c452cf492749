import HTTPAPI
import NodeRuntime

extension DurationHistogram {
  /// Writes the durations as a Prometheus histogram.
  func write(_ name: String, _ help: String, to page: inout MetricsPage) {
    page.begin(name, help, type: "histogram")
    page.histogram(
      name, bounds: Self.bounds.map { Double($0) / 1e3 }, counts: counts, sum: Double(sum) / 1e9)
  }
}
