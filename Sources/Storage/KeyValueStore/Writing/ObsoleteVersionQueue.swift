internal import Determinism

/// Superseded versions and tombstones, in the order in which compaction drops them.
///
/// A version can be dropped once compaction reaches the revision that replaced or deleted it. A
/// tombstone can be dropped once compaction reaches the tombstone's own revision. Items are sorted
/// by the revision at which they can be dropped, then by key, then by the revision at which they
/// were written. The order depends only on the records, so a store restored from a snapshot drops
/// them in the same order as the store that wrote the snapshot.
struct ObsoleteVersionQueue: Sendable {
  /// A key version to drop once compaction reaches the revision of `record`.
  ///
  /// `@unchecked Sendable` is safe: a record's only mutable field is the pointer to its previous
  /// version, and all reads of that pointer happen before the store clears it.
  struct ObsoleteVersion: @unchecked Sendable {
    enum ObsoleteVersionKind { case superseded, tombstone }

    let record: VersionRecord
    /// Whether to drop the version that `record` superseded, or `record` itself.
    let target: ObsoleteVersionKind

    /// The revision that compaction must reach before this item can be dropped.
    var dueAt: UInt64 { record.info.modRevision }

    func precedes(_ other: ObsoleteVersion) -> Bool {
      guard dueAt == other.dueAt else { return dueAt < other.dueAt }
      let comparison = KeyOrder.compare(record.key, other.record.key)
      return comparison != 0 ? comparison < 0 : target == .superseded && other.target == .tombstone
    }
  }

  // The queued versions. The queue frees memory only in whole chunks, so a removed element is set
  // to nil to release its record immediately.
  private var items = ChunkedQueue<ObsoleteVersion?>()

  var count: Int { items.count }

  /// The compacted revision at which the next item can be dropped, or nil if the queue is empty.
  var nextDue: UInt64? { items.first.flatMap { $0?.dueAt } }

  /// Enqueues the version that `record` superseded.
  mutating func append(supersededBy record: VersionRecord) {
    items.append(ObsoleteVersion(record: record, target: .superseded))
  }

  mutating func append(tombstone: VersionRecord) {
    items.append(ObsoleteVersion(record: tombstone, target: .tombstone))
  }

  /// Sorts the items appended at `revision` by key.
  mutating func sortTail(dueAt revision: UInt64) {
    var start = items.count
    while start > 0, items[start - 1]?.dueAt == revision { start -= 1 }
    guard items.count - start > 1 else { return }
    let tail = (start..<items.count).compactMap { items[$0] }.sorted { $0.precedes($1) }
    for (offset, item) in tail.enumerated() { items[start + offset] = item }
  }

  /// Sorts the whole queue after a snapshot restore.
  mutating func sort() {
    items = ChunkedQueue(items.compactMap(\.self).sorted { $0.precedes($1) })
  }

  /// Whether the next item can be dropped when history is compacted up to the revision `compacted`.
  ///
  /// - Parameter keepsBoundaryDeletes: whether to keep tombstones written at exactly that revision.
  ///   A watch that starts at that revision still needs them.
  func isDue(compacted: UInt64, keepsBoundaryDeletes: Bool) -> Bool {
    guard let item = items.first ?? nil else { return false }
    return item.dueAt < compacted
      || item.dueAt == compacted && !(keepsBoundaryDeletes && item.target == .tombstone)
  }

  /// Removes and returns the next item if it can be dropped at this compacted revision.
  mutating func pop(compacted: UInt64, keepsBoundaryDeletes: Bool) -> ObsoleteVersion? {
    guard isDue(compacted: compacted, keepsBoundaryDeletes: keepsBoundaryDeletes),
      let item = items.first ?? nil
    else { return nil }
    items[0] = nil
    items.removeFirst()
    items.letGo(1)
    return item
  }
}
