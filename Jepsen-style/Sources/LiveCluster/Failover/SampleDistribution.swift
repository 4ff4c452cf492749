/// Computes quantiles of a set of measurements.
package struct SampleDistribution: Equatable, Sendable {
  private let sorted: [UInt64]

  package init(_ values: [UInt64]) { sorted = values.sorted() }

  package var count: Int { sorted.count }
  /// The largest value, or 0 if there are no values.
  package var max: UInt64 { sorted.last ?? 0 }

  /// Returns the nearest-rank quantile, or 0 if there are no values.
  package func quantile(_ fraction: Double) -> UInt64 {
    guard !sorted.isEmpty else { return 0 }
    let rank = Int((fraction * Double(sorted.count)).rounded(.up))
    return sorted[Swift.min(sorted.count, Swift.max(1, rank)) - 1]
  }
}
