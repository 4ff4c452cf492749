internal import Determinism
internal import RaftTypes
internal import SimulatedHosts

/// The boot clock and wall clock of a simulated machine.
///
/// The boot clock is monotonic but drifts. The wall clock may jump, and is only used to timestamp
/// entries.
struct NodeClock: HostClock {
  /// The boot clock's drift in parts per million. Positive is fast.
  let drift: Int64
  /// The boot clock's value at the start of the simulation, in nanoseconds.
  let origin: UInt64
  /// The wall clock minus simulation time, in milliseconds.
  var wallOffset: Int64

  private static let million: Int64 = 1_000_000

  /// Converts simulation time to boot clock time.
  func local(_ now: Instant) -> Instant {
    let elapsed = Int64(clamping: now.nanoseconds)
    return Instant(nanoseconds: origin + UInt64(elapsed + elapsed * drift / Self.million))
  }

  /// The earliest simulation time at which the boot clock reaches `instant`.
  func simulationTime(_ instant: Instant) -> Instant {
    guard instant.nanoseconds > origin else { return Instant(nanoseconds: 0) }
    guard instant < .distantFuture else { return .distantFuture }
    let wanted = Int64(clamping: instant.nanoseconds - origin)
    let estimate = UInt64(wanted * Self.million / (Self.million + drift))
    // Start 2 ns below the estimate and search upward, because the integer divisions here and in
    // `local` can each be off by 1 ns.
    var guess = Instant(nanoseconds: max(estimate, 2) - 2)
    while local(guess) < instant { guess = guess + .nanoseconds(1) }
    return guess
  }

  func wallMicroseconds(_ now: Instant) -> UInt64 { wall(now).milliseconds * 1000 }

  func wall(_ now: Instant) -> LogTime {
    let time = Int64(now.nanoseconds / 1_000_000) + wallOffset
    return LogTime(milliseconds: UInt64(max(0, time)))
  }
}
