public import Histories

/// The result of a set, counter or bank check.
public enum PropertyResult: Sendable {
  case holds
  case violated(PropertyViolation)
  /// The check was inconclusive. This is neither a pass nor a violation.
  case undecided(reason: String)
}

/// A counterexample to a consistency property.
public struct PropertyViolation: Sendable {
  /// The object's key, or nil if the history has only one object.
  public let key: HistoryValue?
  public let reason: String
  /// The operations that demonstrate the violation.
  public let operations: [HistoryOperation]
}

extension PropertyViolation: CustomStringConvertible {
  public var description: String {
    var lines = [(key.map { "\($0): " } ?? "") + reason]
    lines += operations.map { "  \($0) [events \($0.span)]" }
    return lines.joined(separator: "\n")
  }
}

extension History {
  /// Groups the operations by key, in order of first appearance.
  func operationsByKey() -> [(key: HistoryValue?, operations: [HistoryOperation])] {
    var positions: [HistoryValue?: Int] = [:]
    var parts: [(key: HistoryValue?, operations: [HistoryOperation])] = []
    for operation in operations {
      let position = positions[operation.key] ?? parts.count
      if position == parts.count {
        positions[operation.key] = position
        parts.append((operation.key, []))
      }
      parts[position].operations.append(operation)
    }
    return parts
  }
}
