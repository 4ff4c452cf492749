package import BinaryCodec
package import ClientProtocol

/// Sums up the keys and history under a prefix by their next segment. It works in bounded steps on
/// an immutable view, so it can share a background thread with other reads.
package struct UsageScan: Sendable {
  private let view: StoreView
  private let prefix: Bytes
  /// The tree being scanned: the live keys, the tombstones, and then each range deletion.
  private var tree = 0
  /// The key at which the next step continues in that tree.
  private var next: Bytes
  /// The usage per prefix so far. Until `merge`, a prefix may have one row for each tree.
  private var rows: [StorageUsage.Prefix] = []
  private var total: StorageUsage.Prefix
  private var isApproximate = false

  package init(_ view: StoreView, prefix: Bytes) {
    (self.view, self.prefix, next, total) = (view, prefix, prefix, StorageUsage.Prefix(prefix))
  }

  /// Returns the result once the scan is complete.
  package mutating func step(limit: Int) -> StorageUsage? {
    var budget = Limits.usageVersionsPerStep
    while budget > 0, tree < 2 + view.deletions.count {
      let keys = tree == 0 ? view.live : tree == 1 ? view.tombstones : view.deletions[tree - 2].keys
      var stop: Bytes?
      _ = KeyRange(start: next, end: KeyRange.prefix(prefix).end).withBounds { bounds in
        keys.allSatisfy(in: bounds) { record in
          if budget > 0 { budget -= add(record) } else { stop = Array(record.key)[...] }
          return stop == nil
        }
      }
      (tree, next, budget) = (stop == nil ? tree + 1 : tree, stop ?? prefix, budget - 1)
    }
    let isComplete = tree == 2 + view.deletions.count
    if isComplete || rows.count > 2 * Limits.usagePrefixes { merge() }
    guard isComplete else { return nil }
    return StorageUsage(
      prefixes: Array(rows.prefix(limit)), total: total, isApproximate: isApproximate)
  }

  /// Returns the number of versions visited.
  private mutating func add(_ record: VersionRecord) -> Int {
    var (history, versions, newer) = (tree == 0 ? 0 : record.byteCount, 1, record)
    while let older = view.predecessor(of: newer) {
      (history, versions, newer) = (history + older.byteCount, versions + 1, older)
    }
    let key = record.key
    let slash = key.dropFirst(prefix.count).firstIndex(of: UInt8(ascii: "/"))
    let segment = key.prefix(slash.map { $0 + 1 } ?? prefix.count)
    if rows.last?.prefix.elementsEqual(segment) != true {
      rows.append(StorageUsage.Prefix(Array(segment)[...]))
    }
    let amount = StorageUsage.Prefix(
      [], keys: tree == 0 ? 1 : 0, bytes: tree == 0 ? UInt64(record.byteCount) : 0,
      historyBytes: UInt64(history))
    rows[rows.count - 1].add(amount)
    total.add(amount)
    return versions
  }

  /// Leaves one row for each of the largest prefixes, in descending order of size.
  private mutating func merge() {
    var merged: [StorageUsage.Prefix] = []
    for row in rows.sorted(by: { $0.prefix.lexicographicallyPrecedes($1.prefix) }) {
      if merged.last?.prefix == row.prefix {
        merged[merged.count - 1].add(row)
      } else {
        merged.append(row)
      }
    }
    merged.sort { $0.bytes + $0.historyBytes > $1.bytes + $1.historyBytes }
    let isComplete = tree == 2 + view.deletions.count
    if merged.count > Limits.usagePrefixes, !isComplete { isApproximate = true }
    rows = Array(merged.prefix(Limits.usagePrefixes))
  }
}

extension StorageUsage.Prefix {
  fileprivate mutating func add(_ other: Self) {
    keys += other.keys
    bytes += other.bytes
    historyBytes += other.historyBytes
  }
}
