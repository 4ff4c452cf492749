internal import Synchronization

/// Shows an operation's progress and warnings on standard error, and lets the operation check
/// whether the user pressed Ctrl-C.
final class TerminalProgressMonitor: ProgressMonitor {
  private let bar = Mutex(ProgressBar())

  var isInterrupted: Bool { InterruptSignal.isRequested }

  func update(share: Double?, _ text: @autoclosure () -> String) {
    bar.withLock { $0.update(share: share, text()) }
  }

  func clear() { bar.withLock { $0.clear() } }

  func warn(_ message: String) {
    clear()
    Terminal.printError(message)
  }

  func stopPolling() { InterruptSignal.stopWatching() }
}

extension InputFile {
  init(_ path: String) throws(CommandFailure) {
    try self.init(path, monitor: TerminalProgressMonitor())
  }
}

extension TextFileReader {
  init(_ path: String, encoding: TextEncoding? = nil) throws(CommandFailure) {
    try self.init(path, encoding: encoding, monitor: TerminalProgressMonitor())
  }
}
