internal import ClientProtocol
internal import RaftTypes

/// Walks the keys of a range as they stood at an older revision: of each the newest version that is
/// not newer, unless that is a tombstone.
struct VersionScan {
  private let state: StoreView
  private let bounds: Bounds
  private let revision: UInt64
  private let order: RangeQuery.Order
  /// One in each tree that may have such versions; the next key is that of the last one.
  private var cursors: [Cursor] = []

  init(_ state: StoreView, _ bounds: Bounds, at revision: Revision, order: RangeQuery.Order) {
    self.state = state
    self.bounds = bounds
    self.revision = revision.number
    self.order = order
    for tree in state.trees(at: revision.number, in: bounds) {
      insert(Cursor(tree, in: bounds, order: order))
    }
  }

  /// The next key's version; nil at the end.
  mutating func next() -> Record? {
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

  // In its place, unless it has left the range.
  private mutating func insert(_ cursor: Cursor) {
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

  private func follows(_ record: Record, _ other: Record) -> Bool {
    let side = KeyOrder.compare(record.key, other.key)
    return order == .ascending ? side > 0 : side < 0
  }
}
