internal import Histories

/// A run's operation counts and latencies per time bucket.
struct PerformanceTimeline {
  struct Bucket: Equatable {
    var ok = 0
    var failed = 0
    var unknown = 0
    /// The median latency of successful operations in milliseconds, or nil if there were none.
    var median: Double?
    var percentile99: Double?
    var worst: Double?
  }

  /// The duration of a bucket, in seconds.
  let width: Double
  let buckets: [Bucket]

  var seconds: Double { width * Double(buckets.count) }

  init(_ history: History, seconds: Double) {
    // Aim for about 240 buckets, so that each is a few pixels wide.
    width = max(0.25, (seconds / 240 * 4).rounded(.up) / 4)
    let count = max(1, Int((seconds / width).rounded(.up)))
    var buckets = Array(repeating: Bucket(), count: count)
    var latencies = Array(repeating: [Double](), count: count)
    for operation in history.operations {
      guard let startTime = operation.invokedAt, let ended = operation.completedAt else { continue }
      let index = min(count - 1, Int(Double(ended) / 1e9 / width))
      switch operation.outcome {
      case .ok:
        buckets[index].ok += 1
        latencies[index].append(Double(ended - startTime) / 1e6)
      case .failed: buckets[index].failed += 1
      case .unknown: buckets[index].unknown += 1
      }
    }
    for index in buckets.indices where !latencies[index].isEmpty {
      let sorted = latencies[index].sorted()
      buckets[index].median = sorted[sorted.count / 2]
      buckets[index].percentile99 = sorted[sorted.count * 99 / 100]
      buckets[index].worst = sorted.last
    }
    self.buckets = buckets
  }
}
