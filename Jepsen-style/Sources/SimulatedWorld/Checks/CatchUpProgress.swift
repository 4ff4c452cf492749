/// Tells a liveness check whether nodes are still catching up. A snapshot in the smallest chunks
/// can take many election timeouts, during which its receiver appends no entry.
struct CatchUpProgress {
  private var mostEntries = -1
  private var mostSnapshotBytes: UInt64 = 0

  /// Returns whether the nodes have advanced since the previous call. A snapshot transfer that
  /// starts again counts only once it has come further than before.
  mutating func record(hasMoreEntries: Bool, snapshotBytes: UInt64) -> Bool {
    guard hasMoreEntries || snapshotBytes > mostSnapshotBytes else { return false }
    mostSnapshotBytes = snapshotBytes
    return true
  }

  /// - Parameter entries: A number that increases whenever a node appends or applies entries.
  mutating func record(entries: Int, snapshotBytes: UInt64) -> Bool {
    let hasMoreEntries = entries > mostEntries
    mostEntries = max(mostEntries, entries)
    return record(hasMoreEntries: hasMoreEntries, snapshotBytes: snapshotBytes)
  }
}
