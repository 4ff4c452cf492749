/// An error in reading or writing a history. Line numbers start at 1.
public enum HistoryError: Error, Hashable, Sendable {
  /// The line cannot be parsed as an event.
  case malformed(line: Int, reason: String)
  /// A completion has no matching invocation, or a process has two open operations. This indicates
  /// a bug in the recorder.
  case unpaired(line: Int, reason: String)
  /// The history exceeds `Limits` and must be checked in parts.
  case tooLarge(line: Int, reason: String)
  /// The requested format cannot represent the event. Use NDJSON or EDN.
  case notExpressible(reason: String)
}

extension HistoryError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .malformed(let line, let reason), .unpaired(let line, let reason),
      .tooLarge(let line, let reason):
      "line \(line): \(reason)"
    case .notExpressible(let reason): reason
    }
  }
}

/// A parse error without a location. `HistoryReader` adds the line number.
struct HistorySyntaxError: Error {
  let reason: String
  init(_ reason: String) { self.reason = reason }
}
