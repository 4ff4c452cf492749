/// A client request, from its invocation to its outcome.
public struct HistoryOperation: Hashable, Sendable {
  /// The outcome of an operation as observed by the client.
  public enum Outcome: Hashable, Sendable {
    /// The operation took effect once, between its invocation and completion.
    case ok
    /// The operation had no effect and never will.
    case failed
    /// The operation may take effect once at any time after its invocation, even after the history
    /// ends, or never.
    case unknown
  }

  public let process: HistoryProcess
  public let function: String
  public let key: HistoryValue?
  /// The value passed in the invocation.
  public let argument: HistoryValue
  /// The returned value. Null unless the outcome is `ok`.
  public internal(set) var result = HistoryValue.null
  public internal(set) var outcome = Outcome.unknown
  /// The zero-based index of the invocation event in the history.
  public let invoked: Int
  /// The index of the completion event in the history, or nil if the outcome is unknown.
  public internal(set) var completed: Int?
  /// The invocation time in nanoseconds, if recorded.
  public let invokedAt: UInt64?
  public internal(set) var completedAt: UInt64?
  /// The reason for a failed or unknown outcome.
  public internal(set) var error: String?

  init(_ event: HistoryEvent, at position: Int) {
    process = event.process
    function = event.function
    key = event.key
    argument = event.value
    invoked = position
    invokedAt = event.time
  }

  /// Whether this operation completed before `other` was invoked (real-time order).
  public func precedes(_ other: HistoryOperation) -> Bool {
    if let completed { completed < other.invoked } else { false }
  }
}

extension HistoryOperation: CustomStringConvertible {
  /// A one-line summary, such as `process 3: write x 4 → unknown (timed-out)`.
  public var description: String {
    var text = "process \(process): \(function)"
    if let key { text += " \(key)" }
    if argument != .null { text += " \(argument)" }
    switch outcome {
    case .ok: text += result == .null && function != "read" ? " → ok" : " → \(result)"
    case .failed: text += " → failed"
    case .unknown: text += " → unknown"
    }
    if let error { text += " (\(error))" }
    return text
  }
}
