internal import Determinism

/// A histogram of durations, used for event-loop iterations and log writes.
package struct DurationHistogram: Sendable {
  /// The buckets' upper bounds in milliseconds. The last bucket is unbounded.
  package static let bounds: [UInt64] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000]

  /// The number of samples in each bucket.
  package private(set) var counts = [UInt64](repeating: 0, count: bounds.count + 1)
  /// The sum of all samples, in nanoseconds.
  package private(set) var sum: UInt64 = 0

  mutating func record(_ span: TimeSpan) {
    sum += span.nanoseconds
    let bucket = Self.bounds.firstIndex { span <= .milliseconds($0) } ?? Self.bounds.count
    counts[bucket] += 1
  }
}
