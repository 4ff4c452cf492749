/// A page of metrics in Prometheus' text format, version 0.0.4.
///
/// Quoin's own names begin with `quoin_`, counters end in `_total`, times are seconds.
package struct MetricsPage {
  package private(set) var bytes: [UInt8] = []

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
    append("# HELP \(name) \(help)\n# TYPE \(name) \(type)\n")
  }

  /// - Parameter labels: The text inside the braces, such as `status="200"`. Values must not need
  ///   escaping.
  package mutating func sample(_ name: String, labels: String = "", _ value: Double) {
    let number = Int64(exactly: value).map { String($0) } ?? value.description
    append(labels.isEmpty ? "\(name) \(number)\n" : "\(name){\(labels)} \(number)\n")
  }

  /// Appends the samples of one histogram.
  /// - Parameter counts: The non-cumulative count for each bucket in `bounds`, followed by the
  ///   `+Inf` bucket.
  package mutating func histogram(
    _ name: String, labels: String = "", bounds: [Double], counts: [UInt64], sum: Double
  ) {
    let prefix = labels.isEmpty ? "" : labels + ","
    var total: UInt64 = 0
    for (bound, count) in zip(bounds.map(\.description) + ["+Inf"], counts) {
      total += count
      sample("\(name)_bucket", labels: "\(prefix)le=\"\(bound)\"", Double(total))
    }
    sample("\(name)_sum", labels: labels, sum)
    sample("\(name)_count", labels: labels, Double(total))
  }

  private mutating func append(_ text: String) { bytes.append(contentsOf: text.utf8) }
}
