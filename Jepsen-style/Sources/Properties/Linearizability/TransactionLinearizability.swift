public import Histories

/// Checks strict serializability of multi-key transactions by treating all keys as one object and
/// checking that it is linearizable. A `txn` lists the steps `[r key value]`, `[w key value]`, `[eq
/// key value]` (a condition) and `[cas key [old new]]`.
///
/// If a transaction has the outcome `ok` and the result `false`, one of its conditions did not hold
/// and it had no effect. Keys are split into groups such that no transaction spans two groups, and
/// each group is checked separately.
public enum TransactionLinearizability {
  public static let functions = ["txn"]
  /// The operations allowed inside a transaction: read, write, equality condition and
  /// compare-and-set.
  public static let parts = ["r", "w", "eq", "cas"]

  public static func check(
    _ history: History, budget: LinearizabilityBudget = .standard
  ) throws(PropertyError) -> LinearizabilityResult {
    var keys = ValueInterner()
    var values = ValueInterner()
    var calls: [TimestampedOperation<TransactionModel.Call>] = []
    var groups = UnionFind()
    for (index, operation) in history.operations.enumerated() where operation.outcome != .failed {
      let call = try call(of: operation, &keys, &values)
      guard let first = call.parts.first else { continue }
      for part in call.parts { groups.join(first.key, part.key) }
      calls.append(
        TimestampedOperation(
          call, invoked: operation.invoked, completed: operation.completed, operation: index))
    }
    let objects = objects(calls, &groups, keys: keys.values, values: values.values)
    return Linearizability.check(objects, of: history, budget: budget)
  }

  private static func objects(
    _ calls: [TimestampedOperation<TransactionModel.Call>], _ groups: inout UnionFind,
    keys: [HistoryValue], values: [HistoryValue]
  ) -> [Linearizability.Object<TransactionModel>] {
    // Keys that are linked by transactions form a group. List the keys of each group, and record
    // each key's index within its group.
    var members: [[Int]] = []
    var groupIndex: [Int: Int] = [:]
    var position = Array(repeating: 0, count: keys.count)
    for key in keys.indices {
      let root = groups.root(of: key)
      let group = groupIndex[root] ?? members.count
      if group == members.count {
        groupIndex[root] = group
        members.append([])
      }
      position[key] = members[group].count
      members[group].append(key)
    }
    var parts: [[TimestampedOperation<TransactionModel.Call>]] = Array(
      repeating: [], count: members.count)
    for timed in calls {
      guard let first = timed.call.parts.first, let group = groupIndex[groups.root(of: first.key)]
      else { continue }
      let local = timed.call.parts.map { $0.moved(to: position[$0.key]) }
      parts[group].append(
        TimestampedOperation(
          TransactionModel.Call(local, held: timed.call.held), invoked: timed.invoked,
          completed: timed.completed, operation: timed.operation))
    }
    return members.indices.map { group in
      let names = members[group].map { keys[$0] }
      return Linearizability.Object(
        key: nil, model: TransactionModel(keys: names.count), calls: parts[group]
      ) { state in
        zip(names, state).map { "\($0) = \(values[Int($1)])" }.joined(separator: ", ")
      }
    }
  }

  private static func call(
    of operation: HistoryOperation, _ keys: inout ValueInterner, _ values: inout ValueInterner
  ) throws(PropertyError) -> TransactionModel.Call {
    guard operation.function == "txn" else {
      throw .unsuitable(operation, reason: "a history of transactions has only txn")
    }
    let held = operation.result != .boolean(false)
    let hasResult = operation.outcome == .ok && held
    let source = hasResult ? operation.result : operation.argument
    guard let list = source.list else {
      throw .unsuitable(operation, reason: "a transaction is a list of [name key value]")
    }
    if hasResult, list.count != operation.argument.list?.count {
      throw .unsuitable(operation, reason: "the answer has other parts than the request")
    }
    var parts: [TransactionModel.Part] = []
    for item in list {
      guard let fields = item.list, fields.count == 3, let name = fields[0].word else {
        throw .unsuitable(operation, reason: "\(item) is not [name key value]")
      }
      let key = Int(keys.number(of: fields[1]))
      switch name {
      case "r": parts.append(.read(key: key, hasResult ? values.number(of: fields[2]) : nil))
      case "eq": parts.append(.read(key: key, values.number(of: fields[2])))
      case "w": parts.append(.write(key: key, values.number(of: fields[2])))
      case "cas":
        guard let pair = fields[2].list, pair.count == 2 else {
          throw .unsuitable(operation, reason: "cas takes [old new]")
        }
        let (old, new) = (values.number(of: pair[0]), values.number(of: pair[1]))
        parts.append(.compareAndSet(key: key, old: old, new: new))
      default: throw .unsuitable(operation, reason: "a transaction knows r, w, eq and cas")
      }
    }
    return TransactionModel.Call(parts, held: held)
  }
}

extension TransactionModel.Part {
  fileprivate var key: Int {
    switch self {
    case .read(let key, _), .write(let key, _), .compareAndSet(let key, _, _): key
    }
  }

  fileprivate func moved(to key: Int) -> TransactionModel.Part {
    switch self {
    case .read(_, let value): .read(key: key, value)
    case .write(_, let value): .write(key: key, value)
    case .compareAndSet(_, let old, let new): .compareAndSet(key: key, old: old, new: new)
    }
  }
}
