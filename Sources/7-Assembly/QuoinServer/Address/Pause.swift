import Determinism
import Glibc

/// Blocking waits of a thread that must not go on.
enum Pause {
  /// Returns after `span`, or earlier when a signal comes.
  static func sleep(_ span: TimeSpan) { usleep(UInt32(clamping: span.nanoseconds / 1000)) }
}
