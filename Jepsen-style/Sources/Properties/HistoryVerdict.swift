public import Histories

/// The result of checking a history against a consistency property.
public enum HistoryVerdict: Sendable {
  case holds(ConsistencyProperty)
  /// The property is violated. The report is human-readable, multi-line text.
  case violated(ConsistencyProperty, report: String)
  case undecided(ConsistencyProperty, reason: String)
  /// The input is not a history, or does not fit the requested property.
  case unreadable(reason: String)

  /// The process exit code: 0 if the property holds, 1 if it is violated, and 2 if unknown.
  public var exitCode: Int32 {
    switch self {
    case .holds: 0
    case .violated: 1
    case .undecided, .unreadable: 2
    }
  }
}

extension HistoryVerdict: CustomStringConvertible {
  public var description: String {
    switch self {
    case .holds(let property): "\(property.rawValue): holds"
    case .violated(let property, let report): "\(property.rawValue): does not hold\n\(report)"
    case .undecided(let property, let reason): "\(property.rawValue): undecided: \(reason)"
    case .unreadable(let reason): "unreadable: \(reason)"
    }
  }
}

/// Parses a history in any format and checks it against `property`. If that is nil, it is inferred
/// from the operations.
public func check(
  _ bytes: some Sequence<UInt8>, as property: ConsistencyProperty? = nil,
  budget: LinearizabilityBudget = .standard
) -> HistoryVerdict {
  do throws(HistoryError) {
    return check(try History(reading: bytes), as: property, budget: budget)
  } catch {
    return .unreadable(reason: error.description)
  }
}

/// Checks a history against `property`. If that is nil, it is inferred from the operations.
public func check(
  _ history: History, as property: ConsistencyProperty? = nil,
  budget: LinearizabilityBudget = .standard
) -> HistoryVerdict {
  let property = property ?? ConsistencyProperty(inferredFrom: history)
  do throws(PropertyError) {
    switch property {
    case .register:
      return HistoryVerdict(property, try RegisterLinearizability.check(history, budget: budget))
    case .transactions:
      return HistoryVerdict(
        property, try TransactionLinearizability.check(history, budget: budget))
    case .listAppend:
      switch try ListAppendChecker.check(history) {
      case .strictlySerializable: return .holds(property)
      case .anomalous(let anomalies):
        let report = anomalies.map(\.description).joined(separator: "\n")
        return .violated(property, report: report)
      }
    case .set: return HistoryVerdict(property, try GrowOnlySetChecker.check(history))
    case .counter: return HistoryVerdict(property, try CounterChecker.check(history))
    case .bank: return HistoryVerdict(property, try BankTransferChecker.check(history))
    }
  } catch {
    return .unreadable(reason: "not a history of \(property.rawValue): \(error)")
  }
}

extension HistoryVerdict {
  fileprivate init(_ property: ConsistencyProperty, _ result: LinearizabilityResult) {
    switch result {
    case .linearizable: self = .holds(property)
    case .notLinearizable(let witness): self = .violated(property, report: "\(witness)")
    case .undecided(let reason): self = .undecided(property, reason: reason)
    }
  }

  fileprivate init(_ property: ConsistencyProperty, _ result: PropertyResult) {
    switch result {
    case .holds: self = .holds(property)
    case .violated(let violation): self = .violated(property, report: "\(violation)")
    case .undecided(let reason): self = .undecided(property, reason: reason)
    }
  }
}
