/// One possible order of the operations so far (a "configuration" in Lowe's algorithm). Only the
/// information that can affect later operations is stored.
///
/// Every completed operation is already part of the order. `done` and `constraints` are bit sets in
/// which each pending operation has a bit position, called its slot.
struct LinearizationCandidate<State: Hashable & Sendable>: Sendable {
  var state: State
  /// The pending writes that this candidate has already linearized, excluding those with an unknown
  /// outcome.
  var done = PendingOperationBitSet()
  /// The operations that restrict how this candidate order can be extended. These are the calls
  /// with an unknown outcome that are already linearized, and the pending reads that are not yet
  /// linearized.
  ///
  /// If candidates A and B have equal `state` and `done`, and A's constraints are a subset of B's,
  /// then A dominates B and B can be discarded.
  var constraints = PendingOperationBitSet()
  /// The `LinearizationOrderTree` node of the last linearized operation.
  var trail: Int32

  var key: LinearizationCandidateKey<State> { LinearizationCandidateKey(state: state, done: done) }
}

struct LinearizationCandidateKey<State: Hashable & Sendable>: Hashable, Sendable {
  let state: State
  let done: PendingOperationBitSet
}

/// A set of candidate operation orders. A candidate is dropped if the set has an equivalent one
/// that is less constrained. Iteration is in insertion order, for determinism.
struct LinearizationCandidateSet<State: Hashable & Sendable>: Sendable {
  /// All candidates in insertion order, including those later superseded by a less constrained one.
  private(set) var inserted: [LinearizationCandidate<State>] = []
  private var superseded: [Bool] = []
  private var positions: [LinearizationCandidateKey<State>: [Int]] = [:]
  /// The number of candidates in the set, excluding superseded ones.
  private(set) var count = 0
  /// The number of candidate comparisons so far. The search deducts them from its work budget.
  private(set) var comparisons = 0

  var isEmpty: Bool { count == 0 }

  /// Whether `inserted[position]` is still in the set, that is, no less constrained candidate has
  /// replaced it.
  func isLive(_ position: Int) -> Bool { !superseded[position] }

  var live: [LinearizationCandidate<State>] {
    count == inserted.count
      ? inserted : inserted.indices.filter { !superseded[$0] }.map { inserted[$0] }
  }

  /// Inserts `candidate`, unless the set has an equivalent candidate whose constraints are a subset
  /// of the new one's. `trail` supplies the candidate's `LinearizationOrderTree` node and is called
  /// only on insertion.
  mutating func insert(_ candidate: LinearizationCandidate<State>, trail: () -> Int32) {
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

  mutating func insert(_ candidate: LinearizationCandidate<State>) {
    insert(candidate) { candidate.trail }
  }
}
