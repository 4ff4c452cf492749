import Determinism
import Glibc
internal import ProcessSupport

/// The time at which a fence starts blocking traffic unless it is renewed again,
/// expressed both as a relative timeout and as a wall-clock deadline.
struct FenceDeadlines: Equatable {
  /// A reading of the wall clock and the boot clock. The wall clock is read first, so that a
  /// process pause between the two readings can only make the computed deadline earlier, which is
  /// safe.
  struct ClockReading {
    let wall: UInt64
    let boot: Instant

    static func now() -> ClockReading {
      let wall = BootClock.wallTime
      return ClockReading(wall: wall, boot: BootClock.now())
    }
  }

  /// The time until the fence closes, in milliseconds from when the kernel processes the netlink
  /// message.
  let timeout: UInt64
  /// The absolute time at which the fence closes, in CLOCK_REALTIME nanoseconds.
  let wallDeadline: UInt64
}

extension FenceDeadlines {
  /// Nil if less than a millisecond remains until `deadline` minus `margin`.
  init?(until deadline: Instant, at reading: ClockReading, margin: TimeSpan) {
    let left = deadline.since(reading.boot).since(margin)
    let timeout = min(left.milliseconds, Limits.maxOpenDuration.milliseconds)
    guard timeout > 0 else { return nil }
    self.timeout = timeout
    wallDeadline = reading.wall + timeout * 1_000_000
  }
}

extension TimeSpan {
  /// Subtracts `other`, saturating at zero.
  fileprivate func since(_ other: TimeSpan) -> TimeSpan {
    TimeSpan(nanoseconds: self > other ? nanoseconds - other.nanoseconds : 0)
  }
}
