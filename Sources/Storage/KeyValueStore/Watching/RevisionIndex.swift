internal import Determinism

/// Every version and tombstone since the compacted revision, by revision and then by key, so that
/// a watch finds its next changes without searching all keys.
///
/// It follows from the records, and is no part of the replicated state. Range deletions are in
/// `DeletionTable` instead.
struct RevisionIndex: Sendable {
  // Unchecked: see `Record`.
  private struct Item: @unchecked Sendable {
    let record: Record
  }

  /// Collects the records of a snapshot, which come by key.
  struct Builder: @unchecked Sendable {
    // With the revision at hand, sorting need not load the records.
    private var records: [(revision: UInt64, record: Record)] = []

    mutating func add(_ record: Record) { records.append((record.info.modRevision, record)) }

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

  // Nil once removed, as in `Garbage`.
  private var items = ChunkedQueue<Item?>()

  var count: Int { items.count }

  subscript(position: Int) -> Record {
    guard let item = items[position] else { preconditionFailure("RevisionIndex: \(position)") }
    return item.record
  }

  mutating func append(_ record: Record) { items.append(Item(record: record)) }

  /// Puts the records of the newest revision into key order.
  mutating func sortTail(from revision: UInt64) {
    let tail = firstPosition(from: revision)..<count
    guard tail.count > 1 else { return }
    let sorted = tail.map { self[$0] }.sorted { KeyOrder.compare($0.key, $1.key) < 0 }
    for (position, record) in zip(tail, sorted) { items[position] = Item(record: record) }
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

  /// The position of the first record of `revision` or later. Most searches are for recent ones,
  /// so it starts at the end.
  func firstPosition(from revision: UInt64) -> Int {
    let count = count
    var span = 1
    while span < count, self[count - span].info.modRevision >= revision { span *= 4 }
    return firstPosition(in: max(0, count - span)..<count) { $0.info.modRevision >= revision }
  }

  /// The positions of all records of the revision whose first is at `start`.
  func positions(ofRevisionAt start: Int) -> Range<Int> {
    let revision = self[start].info.modRevision
    let isAlone = start + 1 == count || self[start + 1].info.modRevision > revision
    return start..<(isAlone ? start + 1 : firstPosition(from: revision + 1))
  }

  /// A binary search: `predicate` must hold for all records after the first that satisfies it.
  func firstPosition(in positions: Range<Int>, where predicate: (Record) -> Bool) -> Int {
    var (low, high) = (positions.lowerBound, positions.upperBound)
    while low < high {
      let middle = (low + high) / 2
      if predicate(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
