/// One possible linearization of the operations so far, reduced to the state that can affect later
/// operations.
///
/// All completed operations have taken effect. `done` and `constraints` refer to open operations by
/// slot.
struct SearchConfiguration<State: Hashable & Sendable>: Sendable {
  var state: State
  /// The open writes with a known outcome that have already been linearized.
  var done = SlotBitSet()
  /// The unknown-outcome operations already used, and the reads not yet satisfied. A configuration
  /// dominates another with the same `state` and `done` if its constraints are a subset of the
  /// other's.
  var constraints = SlotBitSet()
  /// The `LinearizationTrail` node of the last linearized operation.
  var trail: Int32

  var key: SearchConfigurationKey<State> { SearchConfigurationKey(state: state, done: done) }
}

struct SearchConfigurationKey<State: Hashable & Sendable>: Hashable, Sendable {
  let state: State
  let done: SlotBitSet
}

/// A set of configurations in which none dominates another. Iteration is in insertion order, for
/// determinism.
struct SearchConfigurationSet<State: Hashable & Sendable>: Sendable {
  /// All inserted configurations, including those superseded since.
  private(set) var inserted: [SearchConfiguration<State>] = []
  private var superseded: [Bool] = []
  private var positions: [SearchConfigurationKey<State>: [Int]] = [:]
  /// The number of configurations that are not superseded.
  private(set) var count = 0
  /// The number of dominance comparisons so far, which counts against the budget.
  private(set) var comparisons = 0

  var isEmpty: Bool { count == 0 }

  /// Whether the configuration at this position has not been superseded.
  func isLive(_ position: Int) -> Bool { !superseded[position] }

  var live: [SearchConfiguration<State>] {
    count == inserted.count
      ? inserted : inserted.indices.filter { !superseded[$0] }.map { inserted[$0] }
  }

  /// Inserts `candidate` unless it is dominated. `trail` is called only on insertion.
  mutating func insert(_ candidate: SearchConfiguration<State>, trail: () -> Int32) {
    var same = positions[candidate.key] ?? []
    comparisons += same.count
    for position in same where inserted[position].constraints.isSubset(of: candidate.constraints) {
      return
    }
    same.removeAll { position in
      guard candidate.constraints.isSubset(of: inserted[position].constraints) else { return false }
      superseded[position] = true
      count -= 1
      return true
    }
    same.append(inserted.count)
    positions[candidate.key] = same
    inserted.append(candidate)
    inserted[inserted.count - 1].trail = trail()
    superseded.append(false)
    count += 1
  }

  mutating func insert(_ candidate: SearchConfiguration<State>) {
    insert(candidate) { candidate.trail }
  }
}
