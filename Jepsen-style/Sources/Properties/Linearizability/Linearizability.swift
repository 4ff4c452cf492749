public import Histories

/// Checks whether a history is linearizable with respect to a sequential model.
public enum Linearizability {
  /// An object's sequential model and the calls observed on it. A history is linearizable if each
  /// object's subhistory is (Herlihy and Wing, 1990, theorem 1).
  public struct Object<Model: SequentialModel>: Sendable {
    /// The object's key in the history.
    public let key: HistoryValue?
    public let model: Model
    /// The calls in invocation order, each with its index in `History.operations`.
    public let calls: [TimestampedOperation<Model.Call>]
    /// Formats a state for counterexample reports.
    public let describe: @Sendable (Model.State) -> String

    public init(
      key: HistoryValue?, model: Model, calls: [TimestampedOperation<Model.Call>],
      describe: @escaping @Sendable (Model.State) -> String
    ) {
      self.key = key
      self.model = model
      self.calls = calls
      self.describe = describe
    }
  }

  /// Checks each object in turn, sharing one work budget. A violation is reported even if the check
  /// of an earlier object was inconclusive.
  public static func check<Model: SequentialModel>(
    _ objects: [Object<Model>], of history: History, budget: LinearizabilityBudget = .standard
  ) -> LinearizabilityResult {
    var steps = budget.steps
    var undecided: String?
    for object in objects {
      switch search(object, budget, &steps) {
      case .linearizable: break
      case .blocked(let counterexample):
        return .notLinearizable(witness(counterexample, object, history.operations))
      case .tooNarrow:
        let reason = "more than \(budget.configurations) configurations at once"
        undecided = undecided ?? (object.key.map { "object \($0): \(reason)" } ?? reason)
      case .outOfSteps: return .undecided(reason: "\(budget.steps) steps were not enough")
      }
    }
    return undecided.map { .undecided(reason: $0) } ?? .linearizable
  }

  private static func search<Model: SequentialModel>(
    _ object: Object<Model>, _ budget: LinearizabilityBudget, _ steps: inout Int
  ) -> LinearizationSearch<Model>.Outcome {
    let widest = max(budget.configurations / (2 * LinearizationSearch<Model>.capacityPerWidth), 1)
    var width = min(Self.firstWidth, widest)
    while true {
      var search = LinearizationSearch(object.model, object.calls, width: width, steps: steps)
      let outcome = search.run()
      steps = search.steps
      guard case .tooNarrow = outcome, width < widest else { return outcome }
      width = min(width * Self.widthGrowthFactor, widest)
    }
  }

  // The number of candidate orders that the first search attempt keeps. A few are almost always
  // enough, because a linearizable history usually has many valid orders.
  private static let firstWidth = 4
  private static let widthGrowthFactor = 16

  private static func witness<Model: SequentialModel>(
    _ counterexample: LinearizationSearch<Model>.Counterexample, _ object: Object<Model>,
    _ operations: [HistoryOperation]
  ) -> LinearizabilityWitness {
    LinearizabilityWitness(
      key: object.key, explainedEvents: counterexample.event,
      explainedOperations: counterexample.orderLength,
      order: counterexample.order.map { operations[$0] },
      blocked: operations[counterexample.operation],
      open: counterexample.open.map { operations[$0] },
      states: counterexample.states.map(object.describe))
  }
}
