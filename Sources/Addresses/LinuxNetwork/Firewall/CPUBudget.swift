import Determinism
import Glibc
internal import ProcessSupport

/// Limits the CPU time of a resumable task, both per call and across a burst of calls.
struct CPUBudget {
  private let perCall: TimeSpan
  private var windowEnd = Instant(nanoseconds: 0)
  private var spent = TimeSpan.zero

  init(perCall: TimeSpan) { self.perCall = perCall }

  /// Repeats `step` until it returns false or the time is used up.
  mutating func run(at now: Instant, _ step: () throws(NetworkError) -> Bool) throws(NetworkError) {
    if now >= windowEnd { (windowEnd, spent) = (now + Limits.Firewall.window, .zero) }
    guard spent < Limits.Firewall.timePerWindow else { return }
    let start = Self.threadTime
    defer { spent = spent + Self.threadTime.since(start) }
    while try step() {
      let used = Self.threadTime.since(start)
      guard used < perCall, spent + used < Limits.Firewall.timePerWindow else { return }
    }
  }

  static var threadTime: Instant { Instant(nanoseconds: BootClock.threadTime.nanoseconds) }
}
