internal import Determinism
internal import RaftTypes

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

  // One queue for each kind, so that the tombstones at the compacted revision, which are kept, need
  // not hold up the superseded versions after them. A queue frees memory only in whole chunks, so a
  // removed element is set to nil to release its record immediately.
  private var superseded = ChunkedQueue<ObsoleteVersion?>()
  private var tombstones = ChunkedQueue<ObsoleteVersion?>()

  var count: Int { superseded.count + tombstones.count }

  /// The compacted revision at which the next item can be dropped, or nil if the queue is empty.
  var nextDue: UInt64? { first?.dueAt }

  private var first: ObsoleteVersion? {
    guard let tombstone = tombstones.first ?? nil else { return superseded.first ?? nil }
    guard let version = superseded.first ?? nil else { return tombstone }
    return version.precedes(tombstone) ? version : tombstone
  }

  /// The size of the queued versions whose keys are in `bounds`.
  func bytes(in bounds: KeyBounds) -> Int {
    var sum = 0
    for case let item? in superseded where bounds.contains(item.record.key) {
      sum += item.record.superseded?.byteCount ?? 0
    }
    for case let item? in tombstones where bounds.contains(item.record.key) {
      sum += item.record.byteCount
    }
    return sum
  }

  /// When a superseded version can be dropped, and the memory that it and its tombstone take.
  func supersededVersion(at position: Int) -> (dueAt: UInt64, memory: Int)? {
    guard position < superseded.count, let item = superseded[position] else { return nil }
    let overhead = Limits.versionOverheadBytes
    let tombstone = item.record.isTombstone ? item.record.byteCount + overhead : 0
    return (item.dueAt, (item.record.superseded?.byteCount ?? 0) + overhead + tombstone)
  }

  /// The share of the superseded versions that a compaction to `revision` drops.
  func fraction(dueThrough revision: UInt64) -> Double {
    let due = (0..<superseded.count).prefixCount { superseded[$0]?.dueAt ?? 0 <= revision }
    return Double(due) / Double(max(1, superseded.count))
  }

  /// Enqueues the version that `record` superseded.
  mutating func append(supersededBy record: VersionRecord) {
    superseded.append(ObsoleteVersion(record: record, target: .superseded))
  }

  mutating func append(tombstone: VersionRecord) {
    tombstones.append(ObsoleteVersion(record: tombstone, target: .tombstone))
  }

  /// Sorts the items appended at `revision` by key.
  mutating func sortTail(dueAt revision: UInt64) {
    Self.sortTail(of: &superseded, dueAt: revision)
    Self.sortTail(of: &tombstones, dueAt: revision)
  }

  private static func sortTail(
    of items: inout ChunkedQueue<ObsoleteVersion?>, dueAt revision: UInt64
  ) {
    var start = items.count
    while start > 0, items[start - 1]?.dueAt == revision { start -= 1 }
    guard items.count - start > 1 else { return }
    let tail = (start..<items.count).compactMap { items[$0] }.sorted { $0.precedes($1) }
    for (offset, item) in tail.enumerated() { items[start + offset] = item }
  }

  /// Sorts the whole queue after a snapshot restore.
  mutating func sort() {
    superseded = ChunkedQueue(superseded.compactMap(\.self).sorted { $0.precedes($1) })
    tombstones = ChunkedQueue(tombstones.compactMap(\.self).sorted { $0.precedes($1) })
  }

  /// The next item that can be dropped when history is compacted up to the revision `compacted`.
  ///
  /// Above feature level 1, tombstones at exactly that revision are kept, because a watch that
  /// starts there needs them. Below level 6, so is everything that follows the first of them.
  func next(compacted: UInt64, at level: FeatureLevel) -> ObsoleteVersion? {
    guard let item = first, item.dueAt <= compacted else { return nil }
    guard item.dueAt == compacted, item.target == .tombstone, level > .first else { return item }
    guard level >= .completeCompaction, let version = superseded.first ?? nil else { return nil }
    return version.dueAt == compacted ? version : nil
  }

  /// Removes and returns the item that `next` returns.
  mutating func pop(compacted: UInt64, at level: FeatureLevel) -> ObsoleteVersion? {
    guard let item = next(compacted: compacted, at: level) else { return nil }
    switch item.target {
    case .superseded: Self.removeFirst(of: &superseded)
    case .tombstone: Self.removeFirst(of: &tombstones)
    }
    return item
  }

  private static func removeFirst(of items: inout ChunkedQueue<ObsoleteVersion?>) {
    items[0] = nil
    items.removeFirst()
    items.letGo(1)
  }
}
