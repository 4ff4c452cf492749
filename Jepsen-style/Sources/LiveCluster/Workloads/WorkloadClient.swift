internal import ClientProtocol
internal import Histories
internal import KeyValueClient

/// A sequential client that sends requests to the cluster and records them in the history.
struct WorkloadClient: Sendable {
  /// The result of an operation that did not throw.
  enum OperationResult {
    /// The operation succeeded with this result. If it is nil, the history records the operation's
    /// input argument as the result.
    case ok(HistoryValue?)
    /// Every attempt conflicted with another client, so the operation had no effect.
    case contended
  }

  static let contended = "contended"

  let process: HistoryProcess
  let store: KeyValueClient
  let recording: SharedHistoryRecorder

  /// Runs `body` as one recorded operation and returns whether it got a response.
  @discardableResult
  func record(
    _ function: String, key: HistoryValue? = nil, _ argument: HistoryValue = .null,
    _ body: () async throws(ClientError) -> OperationResult
  ) async -> Bool {
    guard recording.invoke(process, function, key: key, argument) else { return false }
    do throws(ClientError) {
      switch try await body() {
      case .ok(let result): recording.complete(process, .ok, result)
      case .contended: recording.complete(process, .failed, nil, Self.contended)
      }
      return true
    } catch {
      if ClientErrorClassifier.isHarnessError(error) { recording.recordHarnessError(error) }
      recording.complete(process, ClientErrorClassifier.classify(error), nil, error.code.rawValue)
      return false
    }
  }
}
