/// Receives progress updates from a long-running operation, and lets the operation check whether
/// the user has interrupted it.
package protocol ProgressMonitor: Sendable {
  /// Reports progress. It is called often, so `text` is evaluated only if it is shown.
  /// - Parameter share: how much is done, from 0 to 1; nil if that is unknown.
  func update(share: Double?, _ text: @autoclosure () -> String)
  /// Clears the progress display at the end of a phase.
  func clear()
  /// Reports a non-fatal problem.
  func warn(_ message: String)
  /// Whether the user has interrupted the operation. The operation polls this, then cleans up and
  /// exits.
  var isInterrupted: Bool { get }
  /// Declares that the operation no longer polls `isInterrupted`. The remaining work may block and
  /// needs no cleanup, so a signal may terminate the process directly.
  func stopPolling()
}

/// Ignores progress, and never interrupts.
package struct NoOpProgressMonitor: ProgressMonitor {
  package init() {}

  package var isInterrupted: Bool { false }

  package func update(share: Double?, _ text: @autoclosure () -> String) {}
  package func clear() {}
  package func warn(_ message: String) {}
  package func stopPolling() {}
}
