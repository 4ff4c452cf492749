/// A page of metrics in Prometheus' text format, version 0.0.4.
///
/// Quoin's own names begin with `quoin_`, counters end in `_total`, times are seconds.
///
/// Values are formatted only by `bytes`, so that the replica thread can fill a page cheaply.
package struct MetricsPage: Sendable {
  private enum Item {
    case metadata(name: String, help: String, type: String)
    case sample(name: String, labels: String, Double)
    case histogram(name: String, labels: String, bounds: [Double], counts: [UInt64], sum: Double)
  }

  private var items: [Item] = []

  package init() {}

  /// Appends a gauge with a single sample.
  package mutating func gauge(_ name: String, _ help: String, _ value: Double) {
    begin(name, help, type: "gauge")
    sample(name, value)
  }

  /// Appends a counter with a single sample.
  package mutating func counter(_ name: String, _ help: String, _ value: UInt64) {
    begin(name, help, type: "counter")
    sample(name, Double(value))
  }

  /// Appends a metric's HELP and TYPE lines. One sample for each combination of labels must follow.
  package mutating func begin(_ name: String, _ help: String, type: String) {
    items.append(.metadata(name: name, help: help, type: type))
  }

  /// - Parameter labels: The text inside the braces, such as `status="200"`. Values must not need
  ///   escaping.
  package mutating func sample(_ name: String, labels: String = "", _ value: Double) {
    items.append(.sample(name: name, labels: labels, value))
  }

  /// Appends the samples of one histogram.
  /// - Parameter counts: The non-cumulative count for each bucket in `bounds`, followed by the
  ///   `+Inf` bucket.
  package mutating func histogram(
    _ name: String, labels: String = "", bounds: [Double], counts: [UInt64], sum: Double
  ) {
    items.append(.histogram(name: name, labels: labels, bounds: bounds, counts: counts, sum: sum))
  }

  /// The page's text, rendered on each access.
  package var bytes: [UInt8] {
    var text: [UInt8] = []
    func line(_ name: String, _ labels: String, _ value: Double) {
      let number = Int64(exactly: value).map { String($0) } ?? value.description
      text += (labels.isEmpty ? "\(name) \(number)\n" : "\(name){\(labels)} \(number)\n").utf8
    }
    for item in items {
      switch item {
      case .metadata(let name, let help, let type):
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n".utf8
      case .sample(let name, let labels, let value): line(name, labels, value)
      case .histogram(let name, let labels, let bounds, let counts, let sum):
        let prefix = labels.isEmpty ? "" : labels + ","
        var total: UInt64 = 0
        for (bound, count) in zip(bounds.map(\.description) + ["+Inf"], counts) {
          total += count
          line("\(name)_bucket", "\(prefix)le=\"\(bound)\"", Double(total))
        }
        line("\(name)_sum", labels, sum)
        line("\(name)_count", labels, Double(total))
      }
    }
    return text
  }
}
