internal import BinaryCodec
public import ClientProtocol
internal import RaftTypes

extension StoreView {
  /// One page of a range, at the newest or an older revision.
  ///
  /// A page has at most 65,536 items and 4 MiB of keys and values, whatever the query allows.
  /// - Throws: `compacted` or `futureRevision`: ask for a revision between the two that they name.
  public func read(_ query: RangeQuery) throws(StoreRefusal) -> RangeResult {
    try checkRevision(query.revision)
    if case .single = query.range.end, query.revision == nil || query.revision == revision,
      query.content == .keysAndValues, query.limit == nil, query.after == nil
    {
      return get(query.range.start)
    }
    var budget = PageBudget.page
    return page(query, newest: revision, &budget)
  }

  /// - Parameter newest: the revision that the newest keys count as; within a transaction that has
  ///   written, the next one.
  func page(_ query: RangeQuery, newest: Revision, _ budget: inout PageBudget) -> RangeResult {
    guard let old = query.revision, old < newest else {
      return newestPage(query, at: newest, &budget)
    }
    return oldPage(query, at: old, &budget)
  }

  /// Whether the answer takes long: a page of many items, a range at an older revision, which must
  /// be counted, or one key many versions ago. Read it from a view, on another thread.
  public func isScan(_ query: RangeQuery) -> Bool {
    if case .single = query.range.end { return isFarBack(query) }
    if let old = query.revision, old < revision { return true }
    guard query.content != .countOnly, query.limit.map({ $0 > Limits.itemsAtOnce }) ?? true else {
      return false
    }
    return query.withBounds { _, rest in live.count(in: rest) > Limits.itemsAtOnce }
  }

  private func isFarBack(_ query: RangeQuery) -> Bool {
    guard let old = query.revision, old < revision else { return false }
    guard deletions.since(old.number).count <= Limits.versionsAtOnce else { return true }
    return query.range.withBounds { bounds in
      trees(at: old.number, in: bounds).contains { tree in
        tree.find(bounds.low).map { isFarBack(old.number, from: $0) } ?? false
      }
    }
  }

  /// Throws unless that revision can be read; nil is the newest.
  package func checkRevision(_ asked: Revision?) throws(StoreRefusal) {
    guard let asked else { return }
    guard asked <= revision else { throw .futureRevision(current: revision) }
    guard asked >= oldestRevision else { throw .compacted(oldest: oldestRevision) }
  }

  // The fast path: one descent, one copy of the value; the key is the query's own.
  private func get(_ key: Bytes) -> RangeResult {
    let record = key.withUnsafeBytes { live.find(Position($0)) }
    guard let record else {
      return RangeResult(items: [], count: 0, more: false, readRevision: revision)
    }
    let item = KeyValue(record, key: key, value: Array(record.value)[...])
    return RangeResult(items: [item], count: 1, more: false, readRevision: revision)
  }

  /// Some keys as they are now; those that do not exist are left out.
  func read(_ keys: [Bytes]) throws(StoreRefusal) -> RangeResult {
    var items: [KeyValue] = []
    var bytes = 0
    for key in keys {
      guard let record = key.withUnsafeBytes({ live.find(Position($0)) }) else { continue }
      bytes += record.byteCount
      guard bytes <= Limits.pageBytes else { throw .answerTooLong(limit: UInt64(Limits.pageBytes)) }
      items.append(KeyValue(record, key: key, value: Array(record.value)[...]))
    }
    return RangeResult(
      items: items, count: UInt64(items.count), more: false, readRevision: revision)
  }

  /// A page of the newest state; `revision` is what the answer calls it.
  private func newestPage(
    _ query: RangeQuery, at revision: Revision, _ budget: inout PageBudget
  ) -> RangeResult {
    if case .single = query.range.end, query.after == nil {
      let record = query.range.start.withUnsafeBytes { live.find(Position($0)) }
      var page = Page(query, budget)
      if page.wantsItems { page.more = record.map { !page.add($0) } ?? false }
      return page.finish(count: record == nil ? 0 : 1, revision: revision, &budget)
    }
    return query.withBounds { [live] range, rest in
      let count = live.count(in: range)
      var page = Page(query, budget)
      if page.wantsItems {
        var left = live.count(in: rest)
        var cursor = Cursor(live, in: rest, order: query.order)
        while left > 0, let record = cursor.record, page.add(record) {
          left -= 1
          cursor.step(query.order)
        }
        page.more = left > 0
      }
      return page.finish(count: count, revision: revision, &budget)
    }
  }

  /// A page of the state at an older revision that is still kept.
  ///
  /// The range is counted for the first page only: that takes a look at each key that has changed.
  private func oldPage(
    _ query: RangeQuery, at revision: Revision, _ budget: inout PageBudget
  ) -> RangeResult {
    query.withBounds { range, rest in
      var page = Page(query, budget)
      let count = query.after == nil || !page.wantsItems ? count(in: range, at: revision) : 0
      var scan = VersionScan(self, rest, at: revision, order: query.order)
      // Behind the last one there may be many that came later.
      var left = query.after == nil ? count : .max
      while left > 0, page.wantsItems, !page.more, let record = scan.next() {
        left -= 1
        if !page.add(record) { page.more = true }
      }
      return page.finish(count: count, revision: revision, &budget)
    }
  }

  /// What the trees hold now, corrected by the keys that have changed since.
  func count(in bounds: Bounds, at revision: Revision) -> Int {
    var count = -graves.count(in: bounds)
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

  /// Calls `body` with the live records of a range, in key order, until it answers false.
  func forEachLive(in range: KeyRange, _ body: (Record) -> Bool) {
    range.withBounds { bounds in
      var left = live.count(in: bounds)
      guard left > 0 else { return }
      var cursor = Cursor(live, from: bounds.low)
      while left > 0, let record = cursor.record, body(record) {
        cursor.advance()
        left -= 1
      }
    }
  }

  /// Bytes of the keys and values of a range, as previous values count against their limit.
  /// Counting stops beyond `limit`.
  func liveBytes(in range: KeyRange, limit: Int) -> Int {
    let least = level >= Level(4) ? Limits.previousItemBytes : 0
    var bytes = 0
    forEachLive(in: range) { record in
      bytes += max(record.byteCount, least)
      return bytes <= limit
    }
    return bytes
  }
}
