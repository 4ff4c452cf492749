package import ClientProtocol
internal import RaftTypes

// Read-only transactions, which need no log entry.
extension StoreView {
  /// Evaluates a transaction against this view, with the same result as if it were applied as the
  /// next log entry. Nothing is replicated, so the newest limits apply at every feature level.
  /// - Precondition: the transaction is read-only.
  package func evaluate(_ transaction: Transaction) -> CommandResult {
    do throws(StoreRejection) {
      let plan = try plan(transaction, limitsOf: .newest)
      var budget = RangeResultBudget.page
      return CommandResult(revision: revision, outcome: .transaction(evaluate(plan, &budget)))
    } catch {
      return CommandResult(revision: revision, outcome: .refused(error))
    }
  }

  private func evaluate(_ plan: TransactionPlan, _ budget: inout RangeResultBudget)
    -> TransactionResult
  {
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
  /// Evaluates a read-only transaction against the current state.
  package func evaluate(_ transaction: Transaction) -> CommandResult {
    contents.evaluate(transaction)
  }

  /// Whether a read-only transaction is expensive enough to run on a background thread.
  package func isScan(_ transaction: Transaction) -> Bool {
    contents.work(of: transaction) > Limits.inlineTransactionWork
  }

  /// The authorization error for `caller` running the transaction, or nil if it is allowed.
  package func rejection(of transaction: Transaction, by caller: Caller?) -> StoreRejection? {
    contents.rejection(of: Command(.transaction(transaction), caller: caller))
  }
}
