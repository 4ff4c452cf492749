internal import BinaryCodec
package import ClientProtocol

/// Collects the newest changes in a key range from the keys' chains of versions.
private struct KeyHistorySearch {
  let view: StoreView
  let query: KeyHistoryQuery
  /// Nil if the caller may read the whole range.
  let filter: Authorizer?
  /// The oldest revision to collect.
  let oldest: UInt64
  let newest: UInt64
  var found: [KeyChange] = []
  /// The last change that can still be on the page, once enough have been found.
  var cutoff: KeyChange?

  /// Returns the changes in page order. There is one more than the limit if the page is full.
  mutating func run(in bounds: KeyBounds) -> [KeyChange] {
    let (view, oldest) = (view, oldest)
    for tree in view.trees(at: max(view.compacted.number, oldest), in: bounds) {
      _ = tree.allSatisfy(in: bounds, since: oldest) { record in
        addVersions(of: record)
        return true
      }
    }
    for deletion in view.deletions.since(max(view.compacted.number, oldest, 1) - 1).reversed()
    where deletion.revision <= newest && deletion.overlaps(bounds) {
      _ = deletion.keys.allSatisfy(in: bounds) { add($0, .rangeDelete, at: deletion.revision) }
    }
    trim()
    return found
  }

  // Stops at the version that was current at the compacted revision. Older ones may still be in
  // memory, but a compaction promises that they cannot be read.
  private mutating func addVersions(of latest: VersionRecord) {
    let compacted = view.compacted.number
    var next = Optional(latest)
    while let record = next {
      let revision = record.info.modRevision
      guard revision >= oldest, revision >= compacted || !record.isTombstone,
        add(record, record.isTombstone ? .delete : .put, at: revision), revision > compacted
      else { return }
      next = view.predecessor(of: record)
    }
  }

  /// - Returns: false if the change sorts after the page.
  private mutating func add(_ record: VersionRecord, _ kind: KeyChange.Kind, at revision: UInt64)
    -> Bool
  {
    guard revision < newest || revision == newest && record.follows(query.after) else {
      return true
    }
    let change = KeyChange(revision: revision, order: 0, record: record, kind: kind)
    if let cutoff, Self.isInOrder(cutoff, change) { return false }
    guard filter?.mayRead(.key(Array(record.key)[...])) ?? true else { return true }
    found.append(change)
    if found.count > 2 * (Int(query.limit) + 1) { trim() }
    return true
  }

  private mutating func trim() {
    found = Array(found.sorted(by: Self.isInOrder).prefix(Int(query.limit) + 1))
    cutoff = found.last
  }

  private static func isInOrder(_ a: KeyChange, _ b: KeyChange) -> Bool {
    a.revision == b.revision ? a.precedes(b) : a.revision > b.revision
  }
}

extension StoreView {
  /// Reads one page of the history of those keys in a range that `caller` may read. In the worst
  /// case it visits every key of the range, so it belongs on a background thread.
  package func history(_ query: KeyHistoryQuery, for caller: Caller?) throws(StoreRejection)
    -> KeyHistoryPage
  {
    let newest = (query.revision ?? revision).number
    guard newest <= revision.number else { throw .futureRevision(current: revision) }
    let filter = try authorizer(for: caller).flatMap { $0.mayRead(query.range) ? nil : $0 }
    // Search a growing window of revisions, because the trees can skip subtrees with older keys.
    var (found, window) = ([KeyChange](), UInt64(1))
    repeat {
      window = window < Limits.historySearchWindow ? window * 32 : .max
      var search = KeyHistorySearch(
        view: self, query: query, filter: filter, oldest: newest - min(newest, window),
        newest: newest)
      found = query.range.withBounds { search.run(in: $0) }
    } while found.count <= query.limit && window < newest

    var (page, bytes) = (KeyHistoryPage(), 0)
    for change in found.prefix(Int(query.limit)) where bytes < Limits.pageBytes {
      let (revision, record) = (Revision(change.revision), change.record)
      let item =
        change.kind == .put
        ? KeyValue(record)
        : KeyValue(
          key: Array(record.key)[...], value: [], createRevision: Revision(0),
          modRevision: revision, version: 0, lease: nil)
      bytes += item.key.count + item.value.count
      page.entries.append(
        .init(item, time: moment(of: revision)?.time, author: authors.author(of: revision)))
    }
    page.more = page.entries.count < found.count
    (page.isPartial, page.compacted) = (filter != nil, compacted)
    return page
  }
}

extension Authorizer {
  fileprivate func mayRead(_ range: KeyRange) -> Bool { (try? checkRead(range)) != nil }
}
