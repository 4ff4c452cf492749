import Determinism

/// Tracks the latency of recent netlink calls. A lease renewal shortens the timeout that it sends
/// to the kernel by this latency, because the timeout starts only when the kernel processes the
/// call.
struct NetlinkLatencyTracker {
  private var recent: [TimeSpan] = []
  private var next = 0
  /// The latency to assume for the next netlink call: the 99.9th percentile of the last 1,000
  /// calls. With fewer samples it is their maximum, and with none it is zero. Capped at
  /// `Limits.maxCallAllowance`.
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
