import Determinism
import Glibc

/// Limits the CPU time of a resumable task, both per call and across a burst of calls.
struct CPUBudget {
  private var windowEnd = Instant(nanoseconds: 0)
  private var spent = TimeSpan.zero

  /// Repeats `step` until it returns false or the time is used up.
  mutating func run(at now: Instant, _ step: () throws(NetworkError) -> Bool) throws(NetworkError) {
    if now >= windowEnd { (windowEnd, spent) = (now + Limits.Firewall.window, .zero) }
    guard spent < Limits.Firewall.timePerWindow else { return }
    let start = Self.threadTime
    defer { spent = spent + Self.threadTime.since(start) }
    while try step(), Self.threadTime.since(start) < Limits.Firewall.timePerCall {}
  }

  static var threadTime: Instant { Instant(nanoseconds: BootClock.read(CLOCK_THREAD_CPUTIME_ID)) }
}
