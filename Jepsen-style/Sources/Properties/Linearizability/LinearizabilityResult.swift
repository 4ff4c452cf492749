public import Histories

/// The result of a linearizability check.
public enum LinearizabilityResult: Sendable {
  /// Some order of the operations is consistent with real time and with every response.
  case linearizable
  /// No valid order of the operations exists.
  case notLinearizable(LinearizabilityWitness)
  /// The budget ran out, so the result is unknown. Raise the budget, or record histories with less
  /// concurrency.
  case undecided(reason: String)
}

/// A counterexample: the shortest prefix of a history that is not linearizable.
public struct LinearizabilityWitness: Sendable {
  /// The object's key. Nil if the history has only one object, or operations span several.
  public let key: HistoryValue?
  /// The number of events in the linearizable prefix of the history. The prefix ends just before
  /// the operation `blocked` completes.
  public let explainedEvents: Int
  /// The number of operations in the valid order found for the history's linearizable prefix.
  public let explainedOperations: Int
  /// The last operations of the valid order found for the linearizable prefix, at most
  /// `Limits.witnessOperations`.
  public let order: [HistoryOperation]
  /// The first operation that cannot be linearized, given the responses of all operations.
  public let blocked: HistoryOperation
  /// The operations that were concurrent with the operation `blocked`. No ordering of them explains
  /// its response. Only the latest `Limits.witnessOperations` are listed.
  public let open: [HistoryOperation]
  /// The object's possible states at the point where linearization fails, at most
  /// `Limits.witnessStates`.
  public let states: [String]
}

extension LinearizabilityWitness: CustomStringConvertible {
  /// A human-readable, multi-line report of the possible states and the conflicting response.
  public var description: String {
    var lines = ["no order explains: \(blocked) [events \(blocked.span)]"]
    if let key { lines.append("  object: \(key)") }
    lines.append("  the \(explainedEvents) events before its completion have an order, such as:")
    if explainedOperations > order.count {
      lines.append("    … \(explainedOperations - order.count) operations")
    }
    for operation in order { lines.append("    \(operation) [events \(operation.span)]") }
    if !states.isEmpty {
      lines.append("  which leaves: \(states.joined(separator: " or "))")
    }
    for operation in open { lines.append("  open: \(operation) [events \(operation.span)]") }
    return lines.joined(separator: "\n")
  }
}

extension HistoryOperation {
  var span: String { "\(invoked)…\(completed.map(String.init) ?? "")" }
}
