/// Detects when a node must stop accepting data to avoid the OOM killer.
struct MemoryPressureMonitor {
  /// The configured limit in bytes, if any.
  private let limit: UInt64?
  private let total: UInt64
  private(set) var isUnderPressure = false

  /// The limit used if `memory.limit` is not set. It leaves room for other processes and for a
  /// restart, which needs slightly more memory than the stored data.
  private static let defaultLimit = MemoryLimit.percent(75)
  /// Without a configured limit, the node also rejects new data when less than 1/20 of the total
  /// memory is available and the node itself uses more than 1/10 of the total.
  private static let (minFreeDivisor, largeUsageDivisor): (UInt64, UInt64) = (20, 10)

  init(_ configured: MemoryLimit?, total: UInt64) {
    limit = configured?.bytes(of: total)
    self.total = total
  }

  var effectiveLimit: UInt64 { limit ?? Self.defaultLimit.bytes(of: total) }

  /// - Returns: whether `isUnderPressure` changed.
  mutating func update(used: UInt64, available: UInt64?) -> Bool {
    let before = isUnderPressure
    // Hysteresis keeps the state from flapping with every write.
    let threshold = before ? effectiveLimit / 20 * 19 : effectiveLimit
    let left = available ?? total
    let isScarce =
      left < total / Self.minFreeDivisor * (before ? 2 : 1) && used > total / Self.largeUsageDivisor
    isUnderPressure = used >= threshold || limit == nil && isScarce
    return isUnderPressure != before
  }
}
