import NIOCore

/// A token bucket that limits one kind of query to a small share of a thread.
struct QueryCPUBudget {
  /// Elapsed time per unit of CPU time: a share of 2 %.
  private static let timeFactor: Int64 = 50
  /// An allowance for passing a query between threads, which is not measured.
  private static let overhead = TimeAmount.microseconds(10)
  /// Unused time that may be spent at once, so that occasional queries never wait.
  private static let burst = TimeAmount.milliseconds(250)
  /// The maximum delay before a query. A request may be delayed twice, and must still finish within
  /// the one-second timeout of a Kubernetes probe.
  private static let longestPause = TimeAmount.milliseconds(400)

  private var paidUntil = NIODeadline.distantPast
  private(set) var nextStart = NIODeadline.distantPast

  mutating func charge(_ cpuTime: TimeAmount, at now: NIODeadline) {
    let cost = (cpuTime + Self.overhead) * Self.timeFactor
    let debt = min(max(paidUntil, now) - now + cost, Self.burst + Self.longestPause)
    paidUntil = now + debt
    nextStart = now + max(.zero, debt - Self.burst)
  }
}
