package import Determinism
import Glibc

/// The monotonic clock used for address leases and deadlines.
package enum BootClock {
  /// Reads CLOCK_BOOTTIME, which is monotonic and keeps counting while the machine is suspended, so
  /// that leases also expire during a suspend (clock_gettime(2)).
  package static func now() -> Instant { Instant(nanoseconds: read(CLOCK_BOOTTIME)) }

  static func read(_ clock: clockid_t) -> UInt64 {
    var time = timespec()
    let code = clock_gettime(clock, &time)
    precondition(code == 0, "clock \(clock) cannot be read: errno \(errno)")
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
  }
}
