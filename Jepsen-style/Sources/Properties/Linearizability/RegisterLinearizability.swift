public import Histories

/// Checks the linearizability of a history in which each key is a register, initially null. The
/// operations are `read`, `write v` and `cas [old new]`.
///
/// If a `cas` has the outcome `ok` and the result `false`, it ran and found a value other than
/// `old`. If its outcome is a failure, it did not run and observed nothing.
public enum RegisterLinearizability {
  public static let functions = ["read", "write", "cas"]

  public static func check(
    _ history: History, budget: LinearizabilityBudget = .standard
  ) throws(PropertyError) -> LinearizabilityResult {
    var positions: [HistoryValue?: Int] = [:]
    var parts: [(key: HistoryValue?, calls: [TimestampedOperation<RegisterModel.Call>])] = []
    var numbers = ValueInterner()
    for (index, operation) in history.operations.enumerated() {
      guard let call = try call(of: operation, &numbers) else { continue }
      let position = positions[operation.key] ?? parts.count
      if position == parts.count {
        positions[operation.key] = position
        parts.append((operation.key, []))
      }
      parts[position].calls.append(
        TimestampedOperation(
          call, invoked: operation.invoked, completed: operation.completed, operation: index))
    }
    let values = numbers.values
    let model = RegisterModel(initial: ValueInterner.null)
    let objects = parts.map { part in
      let reduction = RegisterHistorySimplifier(part.calls, initial: model.initial)
      return Linearizability.Object(
        key: part.key, model: model, calls: reduction.applied(to: part.calls)
      ) { value in
        value == RegisterHistorySimplifier.unobserved
          ? "a value that nobody asked for" : "\(values[Int(value)])"
      }
    }
    return Linearizability.check(objects, of: history, budget: budget)
  }

  private static func call(
    of operation: HistoryOperation, _ numbers: inout ValueInterner
  ) throws(PropertyError) -> RegisterModel.Call? {
    switch (operation.function, operation.outcome) {
    case ("read", .ok): return .read(numbers.number(of: operation.result))
    case ("read", _): return nil
    case ("write", .failed), ("cas", .failed): return nil
    case ("write", _): return .write(numbers.number(of: operation.argument))
    case ("cas", _):
      guard let pair = operation.argument.list, pair.count == 2 else {
        throw .unsuitable(operation, reason: "cas takes [old new]")
      }
      let old = numbers.number(of: pair[0])
      guard operation.result != .boolean(false) else { return .mismatch(old) }
      return .compareAndSet(old: old, new: numbers.number(of: pair[1]))
    default: throw .unsuitable(operation, reason: "a register knows read, write and cas")
    }
  }
}
