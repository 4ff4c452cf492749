import Glibc
import LineOutput

/// vipguard's log on standard error. The journal adds timestamps.
package enum GuardLog {
  // Created lazily, after privileges are dropped, because its thread would otherwise keep them.
  fileprivate static let lines = BackgroundLogWriter(program: "vipguard")

  /// Logs the reason, flushes the log and exits.
  package static func terminate(_ code: Int32, _ reason: String) -> Never {
    lines.finish("vipguard: \(reason)")
    exit(code)
  }

  /// Flushes the log.
  package static func finish() { lines.finish() }
}

/// Never blocks, because the loop that renews addresses calls it.
func logLine(_ line: String) {
  GuardLog.lines.write("vipguard: \(line)\n")
}
