internal import BinaryCodec
internal import ClientProtocol

/// Finds a watch's next page of changes in its key range. The cost does not depend on how many more
/// changes follow that page.
struct WatchEventFinder {
  private let view: StoreView
  private let query: WatchQuery
  private let bounds: KeyBounds
  private let start: WatchPosition
  private let first: UInt64
  private let limit: Int
  private var found: [KeyChange] = []
  /// An upper bound for the changes on this page. When `found` is trimmed to its first `limit + 1`
  /// items, the last remaining item becomes the cutoff. Changes that sort after it are ignored.
  private var cutoff: KeyChange?

  init(
    _ view: StoreView, _ query: WatchQuery, _ bounds: KeyBounds, after: WatchPosition, limit: Int
  ) {
    (self.view, self.query, self.bounds, self.limit) = (view, query, bounds, limit)
    (start, first) = (after, after.firstRevision.number)
  }

  /// Returns the matching changes in order, and the last revision searched. If the result has at
  /// most `limit` changes, it includes every match up to that revision. A longer result may be
  /// incomplete.
  mutating func run() -> (changes: [KeyChange], searched: Revision) {
    var searched = view.revision
    let position = view.index.firstPosition(from: first)
    // Searching the B+trees skips keys outside the watched range, but cannot stop after one page.
    // Scan the revision index instead if there are few changes overall, or if the tree search finds
    // too many.
    if view.index.count - position <= Limits.maxChangesForIndexScan || !searchTrees() {
      (found, cutoff) = ([], nil)
      searched = searchIndex(from: position)
    }
    found.sort { $0.precedes($1) }
    return (found, searched)
  }

  /// Collects changes by searching the B+trees for the watched key range.
  /// - Returns: false if the search was aborted because the range has too many changes.
  private mutating func searchTrees() -> Bool {
    let (view, bounds, first) = (view, bounds, first)
    var budget = 2 * limit
    func addVersions(of newest: VersionRecord) -> Bool {
      var record: VersionRecord? = newest
      while let version = record, version.info.modRevision >= first, budget > 0 {
        add(version)
        record = view.predecessor(of: version)
        budget -= 1
      }
      budget -= 1
      return budget > 0
    }
    guard view.live.allSatisfy(in: bounds, since: first, addVersions),
      view.tombstones.allSatisfy(in: bounds, since: first, addVersions)
    else { return false }
    for deletion in view.deletions.since(first - 1) where deletion.overlaps(bounds) {
      let isComplete = deletion.keys.allSatisfy(in: bounds) { record in
        add(record, of: deletion)
        return addVersions(of: record)
      }
      guard isComplete else { return false }
    }
    return true
  }

  /// Collects changes by scanning the revision index from position `start`.
  /// - Returns: the last revision searched.
  private mutating func searchIndex(from start: Int) -> Revision {
    var position = start
    var deletions = view.deletions.since(first - 1)
    let count = view.index.count
    for _ in 0..<Limits.revisionsSearchedPerPage {
      let next = position < count ? view.index[position].info.modRevision : .max
      let revision = min(next, deletions.first?.revision ?? .max)
      guard revision < .max else { return view.revision }
      guard found.count <= limit else { return Revision(revision - 1) }
      if next == revision {
        let positions = view.index.positions(ofRevisionAt: position)
        addRecords(at: positions, of: revision)
        position = positions.upperBound
      }
      while let deletion = deletions.first, deletion.revision == revision {
        if query.wantsDeletes, deletion.overlaps(bounds) { addKeys(of: deletion) }
        deletions = deletions.dropFirst()
      }
    }
    let next = position < count ? view.index[position].info.modRevision : view.revision.next.number
    return Revision(min(next, deletions.first?.revision ?? .max) - 1)
  }

  private mutating func addRecords(at positions: Range<Int>, of revision: UInt64) {
    // Events are sent in key order unless the watch asked for the order of the transaction's
    // operations. A revision with more records than any transaction can write has no such order, so
    // it always uses key order.
    let isInKeyOrder = !query.inOperationOrder || positions.count > Limits.recordsPerTransaction
    let sent = isInKeyOrder && revision == first ? start.key : nil
    let low = bounds.low
    let from = view.index.firstPosition(in: positions) { record in
      !KeyPosition(record.key).precedes(low) && sent.map { record.follows($0) } ?? true
    }
    for position in from..<positions.upperBound {
      let record = view.index[position]
      guard bounds.contains(record.key), add(record) || !isInKeyOrder else { return }
    }
  }

  private mutating func addKeys(of deletion: RangeDeletion) {
    let order = query.inOperationOrder ? deletion.order : 0
    let sent = deletion.revision == first ? start.key : nil
    guard sent == nil || order >= start.order else { return }
    var rest = bounds
    (sent ?? []).withUnsafeBytes { key in
      let after = KeyPosition(key, revision: .max)
      if sent != nil, order == start.order, rest.low.precedes(after) { rest.low = after }
      _ = deletion.keys.allSatisfy(in: rest) { add($0, of: deletion) }
    }
  }

  /// Considers `record` for inclusion in the page.
  /// - Returns: false if the change sorts after `cutoff` and therefore cannot be on this page.
  @discardableResult
  private mutating func add(_ record: VersionRecord, of deletion: RangeDeletion? = nil) -> Bool {
    let change = KeyChange(
      revision: deletion?.revision ?? record.info.modRevision,
      order: query.inOperationOrder ? deletion?.order ?? record.info.order : 0, record: record,
      kind: deletion != nil ? .rangeDelete : record.isTombstone ? .delete : .put)
    if let cutoff, cutoff.precedes(change) { return false }
    guard change.kind == .put ? query.wantsPuts : query.wantsDeletes else { return true }
    if change.revision == first, let sent = start.key,
      change.order < start.order || change.order == start.order && !record.follows(sent)
    {
      return true
    }
    found.append(change)
    if found.count > 2 * (limit + 1) {
      found.sort { $0.precedes($1) }
      found.removeSubrange((limit + 1)...)
      cutoff = found.last
    }
    return true
  }
}

extension VersionRecord {
  func follows(_ other: Bytes) -> Bool {
    other.withUnsafeBytes { KeyOrder.compare(key, $0) > 0 }
  }
}
