internal import Histories

/// A consistency property that a history can be checked against.
public enum ConsistencyProperty: String, Hashable, Sendable, CaseIterable {
  case register
  case transactions
  case listAppend = "list-append"
  case set
  case counter
  case bank
}

extension ConsistencyProperty {
  /// Infers the property from the history's operations. Sets and counters both use `add` and
  /// `read`, so the read results distinguish them.
  init(inferredFrom history: History) {
    self = .register
    for operation in history.operations {
      switch operation.function {
      case "txn":
        let parts = operation.argument.list ?? []
        let names = parts.compactMap { $0.list?.first?.word }
        if names.contains("append") {
          self = .listAppend
          return
        }
        // A read-only transaction could belong to either a `.transactions` or a `.listAppend`
        // history. Assume `.listAppend` until a transaction with a write is found.
        self = names.contains { $0 != "r" } ? .transactions : .listAppend
        if self == .transactions { return }
      case "write", "cas":
        self = .register
        return
      case "transfer":
        self = .bank
        return
      case "add":
        if self != .set { self = operation.argument.integer == nil ? .set : .counter }
      case "read" where operation.outcome == .ok:
        if operation.result.list != nil { self = .set }
        if operation.result.map != nil { self = .bank }
      default: break
      }
    }
  }
}
