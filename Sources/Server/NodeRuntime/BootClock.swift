package import Determinism
import Glibc
internal import RaftTypes

/// The runtime's single point of access to the system clocks.
package enum BootClock {
  /// Reads CLOCK_BOOTTIME, which is monotonic and keeps counting while the machine is suspended, so
  /// that leases also expire during a suspend (clock_gettime(2)).
  package static func now() -> Instant { Instant(nanoseconds: read(CLOCK_BOOTTIME)) }

  /// Reads the wall clock for timestamping log entries. The reading may jump backward, although the
  /// timestamps stored in the log never decrease.
  static func logTime() -> LogTime { LogTime(milliseconds: read(CLOCK_REALTIME) / 1_000_000) }

  /// The CPU time of this process, and of the calling thread.
  package static var processTime: TimeSpan { .nanoseconds(read(CLOCK_PROCESS_CPUTIME_ID)) }
  package static var threadTime: TimeSpan { .nanoseconds(read(CLOCK_THREAD_CPUTIME_ID)) }

  private static func read(_ clock: clockid_t) -> UInt64 {
    var time = timespec()
    let result = clock_gettime(clock, &time)
    precondition(result == 0, "clock_gettime(\(clock)) failed: errno \(errno)")
    return UInt64(max(0, time.tv_sec)) * 1_000_000_000 + UInt64(max(0, time.tv_nsec))
  }
}
