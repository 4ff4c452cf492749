import Glibc
import ProcessSupport

/// vipguard's log on standard error. The journal adds timestamps.
package enum GuardLog {
  // The log writer is created lazily, after the process has dropped its privileges. A writer thread
  // started earlier would keep those privileges.
  fileprivate static let lines = BackgroundLogWriter(program: "vipguard")

  /// Logs the reason, flushes the log and exits.
  package static func terminate(_ code: Int32, _ reason: String) -> Never {
    lines.finish("vipguard: \(reason)")
    exit(code)
  }

  /// Flushes the log.
  package static func finish() { lines.finish() }
}

/// Writes a line to the log. This never blocks, because it is called from the event loop that also
/// renews address leases.
func logLine(_ line: String) {
  GuardLog.lines.write("vipguard: \(line)\n")
}
