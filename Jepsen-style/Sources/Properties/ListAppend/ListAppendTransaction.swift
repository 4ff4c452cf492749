import Histories

/// A transaction of list appends and whole-list reads, with keys and elements interned as integers.
struct ListAppendTransaction: Sendable {
  enum MicroOperation: Hashable, Sendable {
    case append(key: Int, element: Int32)
    /// A read and the list it returned, or nil if the result is unknown.
    case read(key: Int, [Int32]?)
  }

  /// The transaction's index in `History.operations`.
  let operation: Int
  let outcome: HistoryOperation.Outcome
  let parts: [MicroOperation]

  /// The elements that the transaction appended to `key`, in order.
  func appends(to key: Int) -> [Int32] {
    parts.compactMap { part in
      if case .append(key, let element) = part { element } else { nil }
    }
  }

  /// The distinct keys that the transaction appended to.
  var appendedKeys: [Int] {
    var keys: [Int] = []
    for case .append(let key, _) in parts where !keys.contains(key) { keys.append(key) }
    return keys
  }
}

extension ListAppendTransaction {
  /// Parses a `txn` operation whose value is a list of `[append key element]` and `[r key list]`
  /// steps.
  init(
    _ operation: HistoryOperation, at position: Int, _ keys: inout ValueInterner,
    _ elements: inout ValueInterner
  ) throws(PropertyError) {
    guard operation.function == "txn" else {
      throw .unsuitable(operation, reason: "a history of list-append has only txn")
    }
    let hasResult = operation.outcome == .ok
    guard let list = (hasResult ? operation.result : operation.argument).list else {
      throw .unsuitable(operation, reason: "a transaction is a list of [name key value]")
    }
    if hasResult, list.count != operation.argument.list?.count {
      throw .unsuitable(operation, reason: "the answer has other parts than the request")
    }
    var parts: [MicroOperation] = []
    for item in list {
      guard let fields = item.list, fields.count == 3, let name = fields[0].word else {
        throw .unsuitable(operation, reason: "\(item) is not [name key value]")
      }
      let key = Int(keys.number(of: fields[1]))
      switch name {
      case "append": parts.append(.append(key: key, element: elements.number(of: fields[2])))
      case "r" where !hasResult: parts.append(.read(key: key, nil))
      case "r":
        // A list that was never appended to reads as null.
        guard let list = fields[2] == .null ? [] : fields[2].list else {
          throw .unsuitable(operation, reason: "\(item) reads no list")
        }
        parts.append(.read(key: key, list.map { elements.number(of: $0) }))
      default: throw .unsuitable(operation, reason: "list-append knows append and r")
      }
    }
    self.init(operation: position, outcome: operation.outcome, parts: parts)
  }
}
