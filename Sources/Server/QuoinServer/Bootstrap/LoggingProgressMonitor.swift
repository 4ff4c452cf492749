import AdminSupport
import Logging

/// Writes an operation's warnings to the node's log.
struct LoggingProgressMonitor: ProgressMonitor {
  let log: Logger

  var isInterrupted: Bool { false }

  func warn(_ message: String) { log.warning("\(message)") }
  func update(share: Double?, _ text: @autoclosure () -> String) {}
  func clear() {}
  func stopPolling() {}
}
