internal import Determinism

/// Exponential backoff between retries, from `first` up to the cap `maximum`. Each delay is
/// jittered between 50 and 100 percent so that clients that failed together do not retry together.
public struct Backoff: Hashable, Sendable {
  public var first: Duration
  public var maximum: Duration

  /// With the defaults, the delay reaches its maximum in five attempts. A client therefore retries
  /// only a few times during a half-second leader election, and tries again within a quarter of a
  /// second after the election ends.
  public init(first: Duration = .milliseconds(10), maximum: Duration = .milliseconds(250)) {
    self.first = first
    self.maximum = maximum
  }

  /// Returns the jittered delay before retry number `attempt`, counted from 1. The delay is at
  /// least `floor`, which is the server's `Retry-After` value.
  func wait(before attempt: Int, floor: Duration?, _ random: inout SeededRandom) -> Duration {
    let doublings = min(max(attempt - 1, 0), 20)
    let full = min(first * (1 << doublings), maximum)
    let nanoseconds = UInt64(clamping: full.nanoseconds)
    let half = nanoseconds / 2
    let jittered = half + random.below(nanoseconds - half + 1)
    return max(.nanoseconds(Int64(clamping: jittered)), floor ?? .zero)
  }
}

extension Duration {
  /// The duration in whole nanoseconds, or `Int64.max` on overflow.
  var nanoseconds: Int64 {
    let (seconds, attoseconds) = components
    let (scaled, overflowed) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
    return overflowed ? .max : scaled &+ attoseconds / 1_000_000_000
  }
}
