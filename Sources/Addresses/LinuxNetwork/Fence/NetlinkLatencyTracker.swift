import Determinism

/// Tracks the latency of recent netlink calls, which a lease renewal must allow for.
struct NetlinkLatencyTracker {
  private var recent: [TimeSpan] = []
  private var next = 0
  /// The 99.9th percentile of the last 1,000 calls, the maximum if there are fewer, or zero if
  /// there are none. Capped at `Limits.maxCallAllowance`.
  private(set) var allowance = TimeSpan.zero

  mutating func record(_ span: TimeSpan) {
    if recent.count < Limits.latencySamples {
      recent.append(span)
    } else {
      recent[next] = span
      next = (next + 1) % recent.count
    }
    var slowest = TimeSpan.zero
    var second = TimeSpan.zero
    for span in recent {
      if span > slowest { (slowest, second) = (span, slowest) } else { second = max(second, span) }
    }
    let percentile = recent.count < Limits.latencySamples ? slowest : second
    allowance = min(percentile, Limits.maxCallAllowance)
  }
}
