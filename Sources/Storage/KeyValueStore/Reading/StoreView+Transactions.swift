package import ClientProtocol

// Read-only transactions, which need no log entry.
extension StoreView {
  /// The result that the transaction would have as the next entry.
  /// - Precondition: it is read-only.
  package func evaluate(_ transaction: Transaction) -> CommandResult {
    do throws(StoreRefusal) {
      try checkVisits(of: transaction, countingPast: true)
      let plan = TransactionPlan(transaction, on: self)
      try plan.check(against: self)
      var budget = PageBudget.page
      return CommandResult(revision: revision, outcome: .transaction(evaluate(plan, &budget)))
    } catch {
      return CommandResult(revision: revision, outcome: .refused(error))
    }
  }

  private func evaluate(_ plan: TransactionPlan, _ budget: inout PageBudget) -> TransactionResult {
    var nested = plan.inner.makeIterator()
    let results = plan.steps.map { step -> TransactionResult.StepResult in
      if case .range(let query) = step { return .range(page(query, newest: revision, &budget)) }
      guard case .transaction = step, let inner = nested.next() else {
        preconditionFailure("StoreView: the transaction is not read-only")
      }
      return .transaction(evaluate(inner, &budget))
    }
    return TransactionResult(succeeded: plan.succeeded, steps: results)
  }
}

extension Store {
  /// See `StoreView.evaluate`.
  package func evaluate(_ transaction: Transaction) -> CommandResult {
    contents.evaluate(transaction)
  }

  /// Whether a read-only transaction takes long; see `StoreView.isScan`.
  package func isScan(_ transaction: Transaction) -> Bool {
    contents.work(of: transaction) > Limits.transactionItemsAtOnce
  }

  /// Why `caller` may not run the transaction; nil if they may.
  package func refusal(of transaction: Transaction, by caller: Caller?) -> StoreRefusal? {
    contents.refusal(of: Command(.transaction(transaction), caller: caller))
  }
}
