/// Receives the progress of a long operation, and tells it when to stop.
package protocol ProgressMonitor: Sendable {
  /// Reports progress. It is called often, so `text` is evaluated only if it is shown.
  /// - Parameter share: how much is done, from 0 to 1; nil if that is unknown.
  func update(share: Double?, _ text: @autoclosure () -> String)
  /// The phase that `update` reported is over.
  func clear()
  /// Reports a non-fatal problem.
  func warn(_ message: String)
  /// Polled by the operation, which then cleans up and ends.
  var isInterrupted: Bool { get }
  /// The operation stops polling `isInterrupted`. What follows may block, and needs no cleanup.
  func stopPolling()
}

/// Ignores progress, and never interrupts.
package struct SilentMonitor: ProgressMonitor {
  package init() {}

  package var isInterrupted: Bool { false }

  package func update(share: Double?, _ text: @autoclosure () -> String) {}
  package func clear() {}
  package func warn(_ message: String) {}
  package func stopPolling() {}
}
