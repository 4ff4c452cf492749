internal import Determinism

/// A clock at either end of the drift that leases allow, which is a factor of 1.01. The raw value
/// is its rate in parts per million.
enum ModelClock: UInt64 {
  case slow = 990_100
  case fast = 1_010_000

  private static let million: UInt64 = 1_000_000

  var opposite: Self { self == .slow ? .fast : .slow }

  func local(_ time: Instant) -> Instant {
    Instant(nanoseconds: time.nanoseconds * rawValue / Self.million)
  }

  /// The first time at which this clock shows `local`.
  func time(of local: Instant) -> Instant {
    guard local < .distantFuture else { return local }
    return Instant(nanoseconds: (local.nanoseconds * Self.million + rawValue - 1) / rawValue)
  }
}
