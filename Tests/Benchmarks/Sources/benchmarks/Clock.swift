import Glibc

/// Clock readings in seconds.
enum Clock {
  /// This process's CPU time, which excludes time used by other processes.
  static func processor() -> Double { read(CLOCK_PROCESS_CPUTIME_ID) }

  /// Monotonic elapsed time, for benchmarks that wait for disk I/O.
  static func wall() -> Double { read(CLOCK_MONOTONIC) }

  private static func read(_ clock: clockid_t) -> Double {
    var time = timespec()
    clock_gettime(clock, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
  }
}
