internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

extension StoreView {
  /// Whether a comparison holds, as in etcd: for every key of its range; for a range without keys,
  /// for a key with version, revisions and lease 0, whose value compares to nothing.
  func holds(_ comparison: Comparison) -> Bool {
    comparison.range.withBounds { bounds in
      if case .single = comparison.range.end {
        return live.find(bounds.low).map { comparison.holds(for: $0) } ?? comparison.holdsForMissing
      }
      guard live.count(in: bounds) > 0 else { return comparison.holdsForMissing }
      return live.allSatisfy(in: bounds, since: comparison.firstThatCanFail) {
        comparison.holds(for: $0)
      }
    }
  }

  /// Rejects a transaction that would keep all other clients waiting.
  /// - Parameter countingPast: ranges at old revisions count too, as they do from level 4.
  func checkVisits(of transaction: Transaction, countingPast: Bool) throws(StoreRefusal) {
    let visits = visitedKeys(transaction, countingPast)
    guard visits > Limits.comparedKeys, visits > live.count else { return }
    throw .comparesTooMuch(limit: UInt64(max(Limits.comparedKeys, live.count)))
  }

  /// On the worst path through it. It decides a command's result, so it must not depend on the
  /// shape of the trees, or on how far the index is trimmed.
  private func visitedKeys(_ transaction: Transaction, _ countingPast: Bool) -> Int {
    func visits(in steps: [Transaction.Step]) -> Int {
      var count = 0
      for step in steps {
        switch step {
        case .transaction(let inner): count += visitedKeys(inner, countingPast)
        case .range(let query) where countingPast: count += changedKeyBound(of: query)
        case .range, .put, .delete: break
        }
      }
      return count
    }
    var count = max(visits(in: transaction.success), visits(in: transaction.failure))
    for comparison in transaction.compare where comparison.mayWalk {
      count += comparison.range.withBounds { live.count(in: $0) }
    }
    return count
  }

  /// At most so many keys of the query's range were written after its revision.
  private func changedKeyBound(of query: RangeQuery) -> Int {
    guard let old = query.revision, old < revision, old >= oldestRevision else { return 0 }
    let keys = query.range.withBounds { bounds in
      trees(at: old.number, in: bounds).reduce(0) { $0 + $1.count(in: bounds) }
    }
    return min(keys, index.count - index.firstPosition(from: old.next.number))
  }
}

extension Comparison {
  /// Whether it may have to look at each key of a range.
  var mayWalk: Bool {
    if case .single = range.end { return false }
    // It fails with the first newer key, and the tree leads straight there.
    if case (.modRevision, .less) = (target, relation) { return false }
    return firstThatCanFail < .max
  }

  /// It holds for every key that was last written before this revision. What people mostly ask of a
  /// range, whether it has any keys and whether any changed since, takes no walk of them.
  fileprivate var firstThatCanFail: UInt64 {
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

  fileprivate func holds(for record: Record) -> Bool {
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
  /// - Parameter order: negative, zero or positive as the property is less, equal or greater.
  fileprivate func holds(_ order: Int) -> Bool {
    switch self {
    case .equal: order == 0
    case .notEqual: order != 0
    case .less: order < 0
    case .greater: order > 0
    }
  }
}
