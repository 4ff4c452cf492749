package import ClientProtocol
internal import RaftTypes

extension Store {
  /// Throws `duplicateKey` if a path through the transaction writes a key twice.
  package static func checkWrites(of transaction: Transaction) throws(StoreRejection) {
    _ = try TransactionWriteSet(of: transaction)
  }

  /// Executes a transaction atomically at `revision`.
  ///
  /// As in etcd, all comparisons, including nested ones, are evaluated before the first write. The
  /// steps then run in order, each seeing earlier writes. All writes share one revision, which is
  /// consumed only if something was written.
  mutating func execute(_ transaction: Transaction, at revision: Revision, for user: String?)
    -> CommandResult
  {
    let plan: TransactionPlan
    do throws(StoreRejection) {
      let footprint = try TransactionWriteSet(of: transaction)
      plan = try contents.plan(transaction, footprint, limitsOf: level)
      if !contents.quotas.isEmpty { try plan.checkQuotas(against: contents, for: user) }
    } catch {
      return result(.refused(error))
    }
    var context = TransactionContext(
      revision: revision, keepsOrder: level >= FeatureLevel(4),
      tombstoneBudget: maxTombstonesPerEntry)
    let outcome = perform(plan, &context)
    if context.wrote {
      contents.revision = revision
      if plan.keyOrder == nil { sortChanges(of: revision) }
    }
    return result(.transaction(outcome))
  }

  /// Sorts the newest revision's changes by key.
  mutating func sortChanges(of revision: Revision) {
    garbage.sortTail(dueAt: revision.number)
    contents.index.sortTail(from: revision.number)
  }

  /// State shared by the steps of one transaction.
  private struct TransactionContext {
    let revision: Revision
    /// Whether each record stores its write's position within the transaction, so that watches can
    /// report events in that order. True from feature level 4.
    let keepsOrder: Bool
    var writes: UInt16 = 0
    var wrote = false
    /// The remaining page capacity, shared by all range reads.
    var budget = RangeResultBudget.page
    /// The number of keys that this transaction may still delete with individual tombstones. Larger
    /// deletes become a `RangeDeletion`.
    var tombstoneBudget: Int

    mutating func nextOrder() -> UInt16 {
      defer { writes += 1 }
      return keepsOrder ? writes : 0
    }
  }

  private mutating func perform(
    _ plan: TransactionPlan, _ context: inout TransactionContext
  ) -> TransactionResult {
    if let order = plan.keyOrder {
      return TransactionResult(
        succeeded: plan.succeeded, steps: put(plan.steps, in: order, &context))
    }
    var results: [TransactionResult.StepResult] = []
    results.reserveCapacity(plan.steps.count)
    var nested = plan.inner.makeIterator()
    for step in plan.steps {
      switch step {
      case .put(let put):
        results.append(.put(previous: write(put, at: context.revision, order: context.nextOrder())))
        context.wrote = true
      case .delete(let delete):
        let order = context.nextOrder()
        let deleted = remove(
          delete, at: context.revision, order: order, tombstoneBudget: &context.tombstoneBudget)
        if deleted.count > 0 { context.wrote = true }
        results.append(deleted.stepResult)
      case .range(let query):
        let newest = context.wrote ? context.revision : contents.revision
        results.append(.range(contents.page(query, newest: newest, &context.budget)))
      case .transaction:
        guard let inner = nested.next() else {
          preconditionFailure("Store: a nested transaction has no plan")
        }
        results.append(.transaction(perform(inner, &context)))
      }
    }
    return TransactionResult(succeeded: plan.succeeded, steps: results)
  }

  // Executes a transaction's puts in key order. This keeps the queue of superseded versions sorted,
  // and lets consecutive tree searches reuse cached nodes.
  private mutating func put(
    _ steps: [Transaction.Step], in order: [Int], _ context: inout TransactionContext
  ) -> [TransactionResult.StepResult] {
    var results = [TransactionResult.StepResult](
      repeating: .put(previous: nil), count: steps.count)
    for index in order {
      guard case .put(let put) = steps[index] else {
        preconditionFailure("Store: step \(index) is no put")
      }
      let position = context.keepsOrder ? UInt16(index) : 0
      if let previous = write(put, at: context.revision, order: position) {
        results[index] = .put(previous: previous)
      }
      context.wrote = true
    }
    return results
  }
}
