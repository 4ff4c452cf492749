internal import Glibc

/// Measures the time since the start of a run with CLOCK_MONOTONIC.
package struct Stopwatch: Sendable {
  private let begin: UInt64

  package init() { begin = Self.reading() }

  /// Nanoseconds since the stopwatch was created.
  package var now: UInt64 { Self.reading() - begin }

  private static func reading() -> UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
  }
}
