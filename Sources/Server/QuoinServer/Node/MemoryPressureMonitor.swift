import NIOCore

/// Detects when a node must stop accepting data to avoid the OOM killer.
struct MemoryPressureMonitor {
  var plan: MemoryPlan
  private let isConfigured: Bool
  private(set) var isUnderPressure = false
  /// When to measure again: before the fastest writers can have used up what is left.
  private(set) var interval = TimeAmount.milliseconds(250)

  /// Without a configured limit, the node also rejects new data when less than 1/20 of the total
  /// memory is available and the node itself uses more than 1/10 of the total.
  private static let (minFreeDivisor, largeUsageDivisor): (UInt64, UInt64) = (20, 10)

  init(_ configured: MemoryLimit?, plan: MemoryPlan) {
    (self.plan, isConfigured) = (plan, configured != nil)
  }

  var effectiveLimit: UInt64 { plan.limit }

  /// - Returns: whether `isUnderPressure` changed.
  mutating func update(used: UInt64, available: UInt64?) -> Bool {
    let (before, total) = (isUnderPressure, plan.total)
    // Hysteresis keeps the state from flapping with every write.
    let threshold = before ? effectiveLimit / 20 * 19 : effectiveLimit
    let left = available ?? total
    let isScarce =
      left < total / Self.minFreeDivisor * (before ? 2 : 1) && used > total / Self.largeUsageDivisor
    isUnderPressure = used >= threshold || !isConfigured && isScarce
    // Measure again before writes of 1 MiB per millisecond could reach the threshold.
    let milliseconds = isUnderPressure ? .max : Int64((threshold - used) >> 20)
    interval = .milliseconds(min(250, max(10, milliseconds)))
    return isUnderPressure != before
  }
}
