internal import ClientProtocol
package import Histories
internal import Synchronization

/// Records the invocations and completions of all clients in a single order.
package final class SharedHistoryRecorder: Sendable {
  private struct State {
    var recorder = HistoryRecorder()
    var harnessErrors: [String] = []
    var isFinished = false
  }

  private let state = Mutex(State())
  package let stopwatch: Stopwatch

  package init(_ stopwatch: Stopwatch) { self.stopwatch = stopwatch }

  package var events: [HistoryEvent] { state.withLock { $0.recorder.events } }
  package var history: History { state.withLock { $0.recorder.history } }
  /// Errors caused by invalid requests from the harness.
  package var harnessErrors: [String] { state.withLock { $0.harnessErrors } }

  /// Whether clients should stop, because the run has ended or the history is full.
  package var isFinished: Bool { state.withLock { $0.isFinished || $0.recorder.isFull } }
  package func end() { state.withLock { $0.isFinished = true } }

  /// Records an invocation just before the request is sent. Returns false if the history is full.
  func invoke(
    _ process: HistoryProcess, _ function: String, key: HistoryValue?, _ argument: HistoryValue
  ) -> Bool {
    state.withLock { state in
      guard !state.recorder.isFull else { return false }
      state.recorder.invoke(process, function, key: key, argument, at: stopwatch.now)
      return true
    }
  }

  func complete(
    _ process: HistoryProcess, _ outcome: HistoryOperation.Outcome, _ result: HistoryValue?,
    _ error: String? = nil
  ) {
    state.withLock {
      $0.recorder.complete(process, outcome, result, at: stopwatch.now, error: error)
    }
  }

  func note(_ message: String, _ value: HistoryValue = .null) {
    state.withLock { $0.recorder.note(message, value, at: stopwatch.now) }
  }

  func recordHarnessError(_ error: ClientError) {
    state.withLock { state in
      guard state.harnessErrors.count < 16 else { return }
      state.harnessErrors.append("\(error.code.rawValue): \(error.message)")
    }
  }
}
