package import Determinism
import Glibc

/// The clocks of the system. All deadlines and leases use `now`, which a machine's processes share.
package enum BootClock {
  /// Reads CLOCK_BOOTTIME, which is monotonic and keeps counting while the machine is suspended, so
  /// that leases also expire during a suspend (clock_gettime(2)).
  package static func now() -> Instant { Instant(nanoseconds: read(CLOCK_BOOTTIME)) }

  /// The CPU time of this process, and of the calling thread.
  package static var processTime: TimeSpan { .nanoseconds(read(CLOCK_PROCESS_CPUTIME_ID)) }
  package static var threadTime: TimeSpan { .nanoseconds(read(CLOCK_THREAD_CPUTIME_ID)) }
  /// The nanoseconds since 1970, which may jump in either direction.
  package static var wallTime: UInt64 { read(CLOCK_REALTIME) }

  private static func read(_ clock: clockid_t) -> UInt64 {
    var time = timespec()
    let code = clock_gettime(clock, &time)
    precondition(code == 0, "clock \(clock) cannot be read: errno \(errno)")
    return UInt64(max(0, time.tv_sec)) * 1_000_000_000 + UInt64(time.tv_nsec)
  }

  /// Whether the wall clock shows a time before 2026, when no release existed.
  package static var isWallTimeUnset: Bool { wallTime < 1_767_225_600 * 1_000_000_000 }
}
