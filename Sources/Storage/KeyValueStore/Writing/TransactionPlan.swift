internal import ClientProtocol

/// Records which branch (success or failure) will run in a transaction and in each of its nested
/// transactions. The plan is built by evaluating their comparisons.
struct TransactionPlan {
  let succeeded: Bool
  /// The steps of the selected branch.
  let steps: [Transaction.Step]
  /// The plans of nested transactions, in step order.
  let inner: [TransactionPlan]
  /// The indexes of `steps`, sorted by the key that each step writes. Set only for a top-level
  /// transaction whose steps are all puts.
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
      throw .responseTooLong(limit: UInt64(Limits.previousBytes))
    }
  }

  func checkQuotas(against state: StoreView, for user: String?) throws(StoreRejection) {
    var check = QuotaCheck(for: user)
    try addPuts(to: &check, state)
  }

  private func addPuts(to check: inout QuotaCheck, _ state: StoreView) throws(StoreRejection) {
    for case .put(let put) in steps {
      try check.add(put.key, valueBytes: put.value.count, to: state)
    }
    for nested in inner { try nested.addPuts(to: &check, state) }
  }

  // Adds the size of the previous values that the transaction would return to `bytes`, stopping
  // once the limit is exceeded. The sizes can be read from the state before the transaction,
  // because its puts and deletes never touch the same key.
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
