internal import ClientProtocol
internal import RaftTypes

/// Iterates over a key range as of an older revision, yielding each key's latest version at that
/// revision and skipping deleted keys.
struct HistoricalRangeIterator {
  private let state: StoreView
  private let bounds: KeyBounds
  private let revision: UInt64
  private let order: RangeQuery.Order
  /// One cursor for each tree that may contain keys of the range. The array is sorted so that its
  /// last cursor points to the next key to visit.
  private var cursors: [TreeCursor] = []

  init(_ state: StoreView, _ bounds: KeyBounds, at revision: Revision, order: RangeQuery.Order) {
    self.state = state
    self.bounds = bounds
    self.revision = revision.number
    self.order = order
    for tree in state.trees(at: revision.number, in: bounds) {
      insert(TreeCursor(tree, in: bounds, order: order))
    }
  }

  /// Returns the next key's record as of the requested revision, or nil at the end of the range.
  mutating func next() -> VersionRecord? {
    while var cursor = cursors.popLast() {
      let newest = cursor.record
      cursor.step(order)
      insert(cursor)
      if let version = newest.flatMap({ state.version(at: revision, of: $0) }),
        !version.isTombstone
      {
        return version
      }
    }
    return nil
  }

  // Inserts the cursor in sorted order, or drops it if it has left the range.
  private mutating func insert(_ cursor: TreeCursor) {
    guard let record = cursor.record, bounds.contains(record.key) else { return }
    var (low, high) = (0, cursors.count)
    while low < high {
      let middle = (low + high) / 2
      if let other = cursors[middle].record, follows(record, other) {
        high = middle
      } else {
        low = middle + 1
      }
    }
    cursors.insert(cursor, at: low)
  }

  private func follows(_ record: VersionRecord, _ other: VersionRecord) -> Bool {
    let comparison = KeyOrder.compare(record.key, other.key)
    return order == .ascending ? comparison > 0 : comparison < 0
  }
}
