import Glibc

/// Lowers the scheduling priority of background threads in favor of those that serve clients.
enum BackgroundThreadPriority {
  /// Lowers the calling thread's priority. On Linux the nice value is per thread (setpriority(2),
  /// NOTES).
  static func apply() { _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10) }
}
