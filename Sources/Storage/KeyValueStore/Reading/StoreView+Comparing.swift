internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

extension StoreView {
  /// Whether the comparison is true for every key in its range, as in etcd. A range without keys is
  /// treated as a single key whose version, revisions and lease are all 0. A value comparison on
  /// such a range always fails.
  func holds(_ comparison: Comparison) -> Bool {
    comparison.range.withBounds { bounds in
      if case .single = comparison.range.end {
        return live.find(bounds.low).map { comparison.holds(for: $0) } ?? comparison.holdsForMissing
      }
      guard live.count(in: bounds) > 0 else { return comparison.holdsForMissing }
      return live.allSatisfy(in: bounds, since: comparison.minFailingRevision) {
        comparison.holds(for: $0)
      }
    }
  }

  /// Selects the transaction's branches, unless it would scan so much that it stalls other clients.
  /// - Parameter level: the feature level whose limits apply.
  func plan(
    _ transaction: Transaction, _ writeSet: TransactionWriteSet? = nil, limitsOf level: FeatureLevel
  ) throws(StoreRejection) -> TransactionPlan {
    let visits = level > .first ? visitedKeys(transaction, level) : 0
    try checkScan(of: visits, limit: Limits.comparedKeys)
    let plan = TransactionPlan(transaction, on: self, writeSet)
    try plan.check(against: self)
    if level >= .boundedWork { try checkHistoricalReads(of: plan, comparedKeys: visits) }
    return plan
  }

  /// In a store with more keys than `limit`, the limit rises to their number.
  func checkScan(of count: Int, limit: Int) throws(StoreRejection) {
    guard count > limit, count > live.count else { return }
    throw .comparesTooMuch(limit: UInt64(max(limit, live.count)))
  }

  /// The number of keys that the transaction visits if it takes its most expensive branches. The
  /// count decides whether the transaction is rejected, so it must be equal on all replicas. It
  /// must therefore not depend on the B+tree's shape or on how far the revision index has been
  /// trimmed.
  private func visitedKeys(_ transaction: Transaction, _ level: FeatureLevel) -> Int {
    func visits(in steps: [Transaction.Step]) -> Int {
      var count = 0
      for step in steps {
        switch step {
        case .transaction(let inner): count += visitedKeys(inner, level)
        case .range(let query) where level == FeatureLevel(4): count += changedKeyBound(of: query)
        case .range, .put, .delete: break
        }
      }
      return count
    }
    var count = max(visits(in: transaction.success), visits(in: transaction.failure))
    for comparison in transaction.compare where comparison.mayScan {
      count += comparison.range.withBounds { live.count(in: $0) }
      if level >= .boundedWork, case .value(let operand) = comparison.target {
        let stats = comparison.range.withBounds { live.stats(in: $0) }
        count += min(
          stats.bytes / Limits.comparedBytesPerKey,
          stats.records * (operand.count / Limits.comparedBytesPerKey))
      }
    }
    return count
  }

  /// An upper bound on the keys in the query's range that were written after its revision.
  private func changedKeyBound(of query: RangeQuery) -> Int {
    guard let old = query.revision, old < revision, old >= oldestRevision else { return 0 }
    let keys = query.range.withBounds { bounds in
      trees(at: old.number, in: bounds).reduce(0) { $0 + $1.count(in: bounds) }
    }
    return min(keys, index.count - index.firstPosition(from: old.next.number))
  }
}

extension Comparison {
  /// Whether evaluating the comparison may visit every key in its range.
  var mayScan: Bool {
    if case .single = range.end { return false }
    // A `modRevision <` comparison needs no scan: the tree skips subtrees that have only older
    // keys, and the first newer key fails the comparison.
    if case (.modRevision, .less) = (target, relation) { return false }
    return minFailingRevision < .max
  }

  /// The lowest mod revision at which a key could fail this comparison; older keys need not be
  /// visited. This avoids a scan for the common checks of whether a range has keys and whether any
  /// of them has changed.
  fileprivate var minFailingRevision: UInt64 {
    switch (target, relation) {
    case (.version(0), .notEqual), (.version(0), .greater): .max
    case (.createRevision(let revision), .notEqual), (.createRevision(let revision), .less),
      (.modRevision(let revision), .notEqual), (.modRevision(let revision), .less):
      revision.number > 0 ? revision.number : relation == .less ? 0 : .max
    case (.createRevision(let revision), .greater), (.modRevision(let revision), .greater):
      revision.number > 0 ? 0 : .max
    case (.version, _), (.lease, _), (.value, _), (.createRevision, .equal), (.modRevision, .equal):
      0
    }
  }

  fileprivate func holds(for record: VersionRecord) -> Bool {
    switch target {
    case .version(let number): relation.holds(Self.order(record.version, number))
    case .createRevision(let revision):
      relation.holds(Self.order(record.createRevision, revision.number))
    case .modRevision(let revision):
      relation.holds(Self.order(record.info.modRevision, revision.number))
    case .lease(let number): relation.holds(Self.order(record.lease, number))
    case .value(let bytes):
      relation.holds(bytes.withUnsafeBytes { KeyOrder.compare(record.value, $0) })
    }
  }

  fileprivate var holdsForMissing: Bool {
    switch target {
    case .version(let number), .lease(let number): relation.holds(Self.order(0, number))
    case .createRevision(let revision), .modRevision(let revision):
      relation.holds(Self.order(0, revision.number))
    case .value: false
    }
  }

  private static func order(_ a: UInt64, _ b: UInt64) -> Int { a < b ? -1 : a == b ? 0 : 1 }
}

extension Comparison.Relation {
  /// - Parameter order: negative, zero or positive if the key's field is less than, equal to or
  ///   greater than the comparison's operand.
  fileprivate func holds(_ order: Int) -> Bool {
    switch self {
    case .equal: order == 0
    case .notEqual: order != 0
    case .less: order < 0
    case .greater: order > 0
    }
  }
}
