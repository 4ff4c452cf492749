internal import Determinism

/// Superseded versions and tombstones, in the order in which compaction drops them.
///
/// A version can be dropped once the revision that replaced or deleted it is compacted, and a
/// tombstone once its own revision is. Items are ordered by that revision, then key, then the
/// version's revision. The order depends only on the records, so a store restored from a snapshot
/// drops them in the same order as its source.
struct GarbageQueue: Sendable {
  /// A key version to drop once the revision of `record` is compacted. `@unchecked Sendable` is
  /// safe: a record's only mutable field is the link to its previous version, which is read only
  /// before it is cleared.
  struct ObsoleteVersion: @unchecked Sendable {
    enum Kind { case superseded, tombstone }

    let record: VersionRecord
    /// Whether to drop the version that `record` superseded, or `record` itself.
    let target: Kind

    /// The compacted revision at which this item can be dropped.
    var dueAt: UInt64 { record.info.modRevision }

    func precedes(_ other: ObsoleteVersion) -> Bool {
      guard dueAt == other.dueAt else { return dueAt < other.dueAt }
      let comparison = KeyOrder.compare(record.key, other.record.key)
      return comparison != 0 ? comparison < 0 : target == .superseded && other.target == .tombstone
    }
  }

  // Removed items are set to nil, to release their records before the chunk is freed.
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

  /// Whether the next item can be dropped at this compacted revision.
  ///
  /// - Parameter keepsBoundaryDeletes: keep tombstones at exactly that revision, for a watch that
  ///   starts there.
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
