package import ClientProtocol
internal import RaftTypes

extension Store {
  /// Throws `duplicateKey` if a path through the transaction writes a key twice.
  package static func checkWrites(of transaction: Transaction) throws(StoreRefusal) {
    _ = try TransactionFootprint(of: transaction)
  }

  /// Does a transaction at `revision`, whole or not at all.
  ///
  /// As etcd does: every comparison, those of nested transactions too, is decided on the state
  /// before the first write; then the steps run in order and each sees the writes before it; all
  /// of them have one revision, which is taken only if something was written.
  mutating func execute(_ transaction: Transaction, at revision: Revision) -> CommandResult {
    let plan: TransactionPlan
    do throws(StoreRefusal) {
      let footprint = try TransactionFootprint(of: transaction)
      if level > .first {
        try contents.checkVisits(of: transaction, countingPast: level >= Level(4))
      }
      plan = TransactionPlan(transaction, on: contents, footprint)
      try plan.check(against: contents)
    } catch {
      return result(.refused(error))
    }
    var run = TransactionRun(
      revision: revision, keepsOrder: level >= Level(4), singly: mostDeletedSingly)
    let outcome = perform(plan, &run)
    if run.wrote {
      contents.revision = revision
      if plan.keyOrder == nil { sortChanges(of: revision) }
    }
    return result(.transaction(outcome))
  }

  /// Puts what the newest revision has written into key order.
  mutating func sortChanges(of revision: Revision) {
    garbage.sortTail(dueAt: revision.number)
    contents.index.sortTail(from: revision.number)
  }

  /// What the steps of one transaction share.
  private struct TransactionRun {
    let revision: Revision
    /// Whether records store the position of their operation.
    let keepsOrder: Bool
    var writes: UInt16 = 0
    var wrote = false
    /// Left of the page limits, which all ranges share.
    var budget = PageBudget.page
    /// How many more keys may be deleted one by one.
    var singly: Int

    mutating func nextOrder() -> UInt16 {
      defer { writes += 1 }
      return keepsOrder ? writes : 0
    }
  }

  private mutating func perform(
    _ plan: TransactionPlan, _ run: inout TransactionRun
  ) -> TransactionResult {
    if let order = plan.keyOrder {
      return TransactionResult(succeeded: plan.succeeded, steps: put(plan.steps, in: order, &run))
    }
    var results: [TransactionResult.StepResult] = []
    results.reserveCapacity(plan.steps.count)
    var nested = plan.inner.makeIterator()
    for step in plan.steps {
      switch step {
      case .put(let put):
        results.append(.put(previous: write(put, at: run.revision, order: run.nextOrder())))
        run.wrote = true
      case .delete(let delete):
        let order = run.nextOrder()
        let deleted = remove(delete, at: run.revision, order: order, singly: &run.singly)
        if deleted.count > 0 { run.wrote = true }
        results.append(deleted.stepResult)
      case .range(let query):
        let newest = run.wrote ? run.revision : contents.revision
        results.append(.range(contents.page(query, newest: newest, &run.budget)))
      case .transaction:
        guard let inner = nested.next() else {
          preconditionFailure("Store: a nested transaction has no plan")
        }
        results.append(.transaction(perform(inner, &run)))
      }
    }
    return TransactionResult(succeeded: plan.succeeded, steps: results)
  }

  // In the order of keys, the superseded versions are in the order of `Garbage` at once, and each
  // search begins near the one before.
  private mutating func put(
    _ steps: [Transaction.Step], in order: [Int], _ run: inout TransactionRun
  ) -> [TransactionResult.StepResult] {
    var results = [TransactionResult.StepResult](
      repeating: .put(previous: nil), count: steps.count)
    for place in order {
      guard case .put(let put) = steps[place] else {
        preconditionFailure("Store: step \(place) is no put")
      }
      let position = run.keepsOrder ? UInt16(place) : 0
      if let previous = write(put, at: run.revision, order: position) {
        results[place] = .put(previous: previous)
      }
      run.wrote = true
    }
    return results
  }
}
