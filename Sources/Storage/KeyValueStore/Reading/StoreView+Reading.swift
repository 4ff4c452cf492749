internal import BinaryCodec
public import ClientProtocol
internal import RaftTypes

extension StoreView {
  /// Reads one page of a range, at the current or an older revision.
  ///
  /// A page has at most 65,536 items and 4 MiB of keys and values, regardless of the query's
  /// limits.
  /// - Throws: `compacted` or `futureRevision` if the requested revision is unavailable.
  public func read(_ query: RangeQuery) throws(StoreRejection) -> RangeResult {
    try checkRevision(query.revision)
    guard query.selection == .all else {
      let items = oldestKey(of: query).record.map { [KeyValue($0)] } ?? []
      return RangeResult(
        items: items, count: UInt64(items.count), more: false, readRevision: revision)
    }
    if case .single = query.range.end, query.revision == nil || query.revision == revision,
      query.content == .keysAndValues, query.limit == nil, query.after == nil
    {
      return get(query.range.start, maxBytes: query.declinesExpensiveRead ? query.maxBytes : nil)
    }
    if query.declinesExpensiveRead, needsScan(query) { return declinedRead }
    var budget = RangeResultBudget.page
    return page(query, newest: revision, &budget)
  }

  /// Reads one page of a range and deducts its size from `budget`.
  /// - Parameter newest: the revision to treat as current. Inside a transaction that has already
  ///   written a key, this is the store's next revision.
  func page(_ query: RangeQuery, newest: Revision, _ budget: inout RangeResultBudget) -> RangeResult
  {
    guard let old = query.revision, old < newest else {
      return newestPage(query, at: newest, &budget)
    }
    return historicalPage(query, at: old, &budget)
  }

  /// Whether the query is expensive enough to run on a background thread. This applies to a large
  /// page, a range read at an older revision, and a single-key read that must traverse many
  /// versions.
  public func isScan(_ query: RangeQuery) -> Bool {
    !query.declinesExpensiveRead && needsScan(query)
  }

  /// The response to an `declinesExpensiveRead` query that is too expensive: no items, with `more`
  /// set.
  private var declinedRead: RangeResult {
    RangeResult(items: [], count: 0, more: true, readRevision: revision)
  }

  private func needsScan(_ query: RangeQuery) -> Bool {
    if case .single = query.range.end { return isDeepInHistory(query) }
    if let old = query.revision, old < revision { return true }
    guard query.selection == .all else {
      return !oldestKey(of: query, limit: Limits.inlineSearchKeys).isComplete
    }
    guard query.content != .countOnly, query.limit.map({ $0 > Limits.inlineReadItems }) ?? true
    else {
      return false
    }
    return query.withBounds { _, rest in live.count(in: rest) > Limits.inlineReadItems }
  }

  private func isDeepInHistory(_ query: RangeQuery) -> Bool {
    guard let old = query.revision, old < revision else { return false }
    guard deletions.since(old.number).count <= Limits.inlineReadVersions else { return true }
    return query.range.withBounds { bounds in
      let trees = trees(at: old.number, in: bounds)
      guard trees.count <= Limits.inlineReadTrees else { return true }
      return trees.contains { tree in
        tree.find(bounds.low).map { isDeepInHistory(old.number, from: $0) } ?? false
      }
    }
  }

  /// Throws if the revision is compacted or in the future. Nil means the current revision.
  package func checkRevision(_ requested: Revision?) throws(StoreRejection) {
    guard let requested else { return }
    guard requested <= revision else { throw .futureRevision(current: revision) }
    guard requested >= oldestRevision else { throw .compacted(oldest: oldestRevision) }
  }

  // Fast path: one tree descent and one copy of the value. The result reuses the query's key.
  private func get(_ key: Bytes, maxBytes: UInt32?) -> RangeResult {
    let record = key.withUnsafeBytes { live.find(KeyPosition($0)) }
    guard let record else {
      return RangeResult(items: [], count: 0, more: false, readRevision: revision)
    }
    if let maxBytes, record.byteCount > maxBytes { return declinedRead }
    let item = KeyValue(record, key: key, value: Array(record.value)[...])
    return RangeResult(items: [item], count: 1, more: false, readRevision: revision)
  }

  /// Reads the current values of `keys`, omitting those that do not exist.
  func read(_ keys: [Bytes]) throws(StoreRejection) -> RangeResult {
    var items: [KeyValue] = []
    var bytes = 0
    for key in keys {
      guard let record = key.withUnsafeBytes({ live.find(KeyPosition($0)) }) else { continue }
      bytes += record.byteCount
      guard bytes <= Limits.pageBytes else {
        throw .responseTooLong(limit: UInt64(Limits.pageBytes))
      }
      items.append(KeyValue(record, key: key, value: Array(record.value)[...]))
    }
    return RangeResult(
      items: items, count: UInt64(items.count), more: false, readRevision: revision)
  }

  /// Reads one page of the current keys, and reports `revision` as the result's revision.
  private func newestPage(
    _ query: RangeQuery, at revision: Revision, _ budget: inout RangeResultBudget
  ) -> RangeResult {
    if case .single = query.range.end, query.after == nil {
      let record = query.range.start.withUnsafeBytes { live.find(KeyPosition($0)) }
      var page = RangeResultBuilder(query, budget)
      if page.wantsItems { page.more = record.map { !page.add($0) } ?? false }
      return page.finish(count: record == nil ? 0 : 1, revision: revision, &budget)
    }
    return query.withBounds { [live] range, rest in
      let count = live.count(in: range)
      var page = RangeResultBuilder(query, budget)
      if page.wantsItems {
        var remaining = live.count(in: rest)
        var cursor = TreeCursor(live, in: rest, order: query.order)
        while remaining > 0, let record = cursor.record, page.add(record) {
          remaining -= 1
          cursor.step(query.order)
        }
        page.more = remaining > 0
      }
      return page.finish(count: count, revision: revision, &budget)
    }
  }

  /// Reads one page of a range at an older revision that has not been compacted.
  ///
  /// The total number of keys in the range is computed only for the first page, because counting
  /// must visit every key changed since that revision.
  private func historicalPage(
    _ query: RangeQuery, at revision: Revision, _ budget: inout RangeResultBudget
  ) -> RangeResult {
    query.withBounds { range, rest in
      var page = RangeResultBuilder(query, budget)
      let count = query.after == nil || !page.wantsItems ? count(in: range, at: revision) : 0
      var scan = HistoricalRangeIterator(self, rest, at: revision, order: query.order)
      // Stop once all keys that existed at `revision` are found, to avoid scanning the rest of the
      // range, whose keys were created later.
      var remaining = query.after == nil ? count : .max
      while remaining > 0, page.wantsItems, !page.more, let record = scan.next() {
        remaining -= 1
        if !page.add(record) { page.more = true }
      }
      return page.finish(count: count, revision: revision, &budget)
    }
  }

  /// Counts the keys at `revision` by adjusting the current count for the keys changed since.
  func count(in bounds: KeyBounds, at revision: Revision) -> Int {
    var count = -tombstones.count(in: bounds)
    for tree in trees(at: revision.number, in: bounds) {
      count += tree.count(in: bounds)
      _ = tree.allSatisfy(in: bounds, since: revision.number + 1) { record in
        if !record.isTombstone { count -= 1 }
        if version(at: revision.number, of: record)?.isTombstone == false { count += 1 }
        return true
      }
    }
    return count
  }

  /// Calls `body` with the live records of a range, in key order, until it returns false.
  func forEachLive(in range: KeyRange, _ body: (VersionRecord) -> Bool) {
    range.withBounds { bounds in
      var remaining = live.count(in: bounds)
      guard remaining > 0 else { return }
      var cursor = TreeCursor(live, from: bounds.low)
      while remaining > 0, let record = cursor.record, body(record) {
        cursor.advance()
        remaining -= 1
      }
    }
  }

  /// The size of a range's keys and values, as charged against `Limits.previousBytes`. Counting
  /// stops beyond `limit`.
  func liveBytes(in range: KeyRange, limit: Int) -> Int {
    let minItemBytes = level >= FeatureLevel(4) ? Limits.previousItemBytes : 0
    var bytes = 0
    forEachLive(in: range) { record in
      bytes += max(record.byteCount, minItemBytes)
      return bytes <= limit
    }
    return bytes
  }
}
