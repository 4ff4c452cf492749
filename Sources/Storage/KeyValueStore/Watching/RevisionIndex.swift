internal import Determinism

/// All versions and tombstones since the compacted revision, ordered by revision and then key, so
/// that a watch finds its next changes without scanning all keys.
///
/// Derived from the records and not replicated. Range deletions are in `RangeDeletionTable`
/// instead.
struct RevisionIndex: Sendable {
  // `@unchecked Sendable` is safe because the index reads only immutable record fields.
  private struct IndexedRecord: @unchecked Sendable {
    let record: VersionRecord
  }

  /// Builds the index from a snapshot's records, which arrive in key order.
  struct Builder: @unchecked Sendable {
    // The collected records. Each is paired with a copy of its revision, so that sorting rarely
    // needs to dereference a record.
    private var records: [(revision: UInt64, record: VersionRecord)] = []

    mutating func add(_ record: VersionRecord) { records.append((record.info.modRevision, record)) }

    mutating func finish() -> RevisionIndex {
      records.sort {
        $0.revision != $1.revision
          ? $0.revision < $1.revision : KeyOrder.compare($0.record.key, $1.record.key) < 0
      }
      var index = RevisionIndex()
      for (_, record) in records { index.append(record) }
      records = []
      return index
    }
  }

  // The indexed records. The queue frees memory only in whole chunks, so a removed element is set
  // to nil to release its record immediately.
  private var items = ChunkedQueue<IndexedRecord?>()

  var count: Int { items.count }

  subscript(position: Int) -> VersionRecord {
    guard let item = items[position] else { preconditionFailure("RevisionIndex: \(position)") }
    return item.record
  }

  mutating func append(_ record: VersionRecord) { items.append(IndexedRecord(record: record)) }

  /// Puts the records of the newest revision into key order.
  mutating func sortTail(from revision: UInt64) {
    let tail = firstPosition(from: revision)..<count
    guard tail.count > 1 else { return }
    let sorted = tail.map { self[$0] }.sorted { KeyOrder.compare($0.key, $1.key) < 0 }
    for (position, record) in zip(tail, sorted) { items[position] = IndexedRecord(record: record) }
  }

  /// Removes at most `limit` of the records before `revision`.
  mutating func trim(before revision: UInt64, limit: Int) {
    for _ in 0..<limit {
      guard !items.isEmpty, self[0].info.modRevision < revision else { return }
      items[0] = nil
      items.removeFirst()
      items.letGo(1)
    }
  }

  /// The position of the first record at or after `revision`. Searches backward from the end,
  /// because most lookups are for recent revisions.
  func firstPosition(from revision: UInt64) -> Int {
    let count = count
    var span = 1
    while span < count, self[count - span].info.modRevision >= revision { span *= 4 }
    return firstPosition(in: max(0, count - span)..<count) { $0.info.modRevision >= revision }
  }

  /// The positions of all records with the same revision as the record at `start`, which must be
  /// that revision's first record.
  func positions(ofRevisionAt start: Int) -> Range<Int> {
    let revision = self[start].info.modRevision
    let isSingleRecord = start + 1 == count || self[start + 1].info.modRevision > revision
    return start..<(isSingleRecord ? start + 1 : firstPosition(from: revision + 1))
  }

  /// Finds the first position whose record satisfies `predicate`, by binary search. Once
  /// `predicate` is true for a record, it must be true for all later records.
  func firstPosition(in positions: Range<Int>, where predicate: (VersionRecord) -> Bool) -> Int {
    var (low, high) = (positions.lowerBound, positions.upperBound)
    while low < high {
      let middle = (low + high) / 2
      if predicate(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
