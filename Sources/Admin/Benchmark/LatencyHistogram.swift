/// A histogram of latencies in nanoseconds, modeled on Gil Tene's HdrHistogram. A bucket's width is
/// at most 1/128 of the values in it, so every percentile is accurate to within 0.8 %. Recording a
/// value takes only a shift and an increment.
package struct LatencyHistogram: Equatable {
  private static let precisionBits = 7
  private static let half = 1 << precisionBits

  private var buckets: [UInt64]
  package private(set) var count: UInt64 = 0
  private(set) var largest: UInt64 = 0
  private var sum: Double = 0

  package init() {
    buckets = Array(
      repeating: 0, count: (UInt64.bitWidth - Self.precisionBits + 1) * Self.half)
  }

  mutating func record(_ nanoseconds: UInt64) {
    buckets[Self.bucket(of: nanoseconds)] += 1
    count += 1
    largest = max(largest, nanoseconds)
    sum += Double(nanoseconds)
  }

  mutating func merge(_ other: LatencyHistogram) {
    for index in buckets.indices { buckets[index] += other.buckets[index] }
    count += other.count
    largest = max(largest, other.largest)
    sum += other.sum
  }

  package var mean: Double { count == 0 ? 0 : sum / Double(count) }

  /// Returns the latency at quantile `fraction` (0 to 1), or 0 if nothing was recorded.
  package func percentile(_ fraction: Double) -> UInt64 {
    let rank = max(1, UInt64((fraction * Double(count)).rounded(.up)))
    var seen: UInt64 = 0
    for (bucket, bucketCount) in buckets.enumerated() where bucketCount > 0 {
      seen += bucketCount
      if seen >= rank { return min(Self.largestValue(in: bucket), largest) }
    }
    return largest
  }

  /// Returns the index of the bucket for `value`. Each value below 2^(precisionBits + 1) has its
  /// own bucket. Above that, each range between two powers of two is divided into 2^precisionBits
  /// buckets.
  static func bucket(of value: UInt64) -> Int {
    let significant = UInt64.bitWidth - value.leadingZeroBitCount
    let shift = max(0, significant - precisionBits - 1)
    return shift << precisionBits + Int(value >> UInt64(shift))
  }

  static func largestValue(in bucket: Int) -> UInt64 {
    let shift = max(0, bucket >> precisionBits - 1)
    let base = UInt64(bucket - shift << precisionBits)
    return (base << UInt64(shift)) | (1 << UInt64(shift) - 1)
  }
}
