internal import ClientProtocol

/// The branches of a transaction and its nested transactions that will run, determined by
/// evaluating their comparisons.
struct TransactionPlan {
  let succeeded: Bool
  /// The steps of the selected branch.
  let steps: [Transaction.Step]
  /// The plans of nested transactions, in step order.
  let inner: [TransactionPlan]
  /// The step indexes sorted by key if all steps are puts. Nil otherwise, and for nested
  /// transactions.
  let keyOrder: [Int]?

  init(
    _ transaction: Transaction, on state: StoreView, _ writeSet: TransactionWriteSet? = nil
  ) {
    succeeded = transaction.compare.allSatisfy { state.holds($0) }
    steps = succeeded ? transaction.success : transaction.failure
    keyOrder = succeeded ? writeSet?.successOrder : writeSet?.failureOrder
    inner = steps.compactMap { step in
      if case .transaction(let inner) = step { TransactionPlan(inner, on: state) } else { nil }
    }
  }

  /// Checks everything that could fail before anything is written, such as an unavailable revision
  /// or previous values that exceed the size limit.
  func check(against state: StoreView) throws(StoreRejection) {
    var bytes = 0
    try countPrevious(in: state, &bytes)
    guard bytes <= Limits.previousBytes else {
      throw .answerTooLong(limit: UInt64(Limits.previousBytes))
    }
  }

  // A transaction's puts and deletes never touch the same key, so all sizes can be computed from
  // the initial state. Counting stops once the limit is exceeded.
  private func countPrevious(in state: StoreView, _ bytes: inout Int) throws(StoreRejection) {
    var nested = inner.makeIterator()
    for step in steps {
      let remaining = Limits.previousBytes - bytes
      switch step {
      case .put(let put):
        if let rejection = state.rejection(of: put) { throw rejection }
        if put.wantsPrevious, remaining >= 0 {
          bytes += state.liveBytes(in: .key(put.key), limit: remaining)
        }
      case .delete(let delete):
        if delete.wantsPrevious, remaining >= 0 {
          bytes += state.liveBytes(in: delete.range, limit: remaining)
        }
      case .range(let query): try state.checkRevision(query.revision)
      case .transaction: try nested.next()?.countPrevious(in: state, &bytes)
      }
    }
  }
}
