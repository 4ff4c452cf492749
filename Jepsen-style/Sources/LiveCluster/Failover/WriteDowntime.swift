/// Measures the time without a successful write.
package enum WriteDowntime {
  /// Returns the longest time between two successful writes in `window`, in nanoseconds. The start
  /// and end of the window are treated as successful writes, so that an outage that never ends is
  /// also measured.
  ///
  /// - Parameter probes: The probes, in any order.
  package static func longest(_ probes: [WriteProbeResult], in window: ClosedRange<UInt64>)
    -> UInt64
  {
    let ends = probes.filter { $0.outcome == .written && window.contains($0.end) }.map(\.end)
    var longest: UInt64 = 0
    var last = window.lowerBound
    for end in ends.sorted() + [window.upperBound] {
      longest = max(longest, end - last)
      last = end
    }
    return longest
  }
}
