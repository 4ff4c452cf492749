package import ClientProtocol
internal import Determinism

extension StoreStatistics {
  /// The estimated memory of the superseded versions and tombstones.
  package var historyMemory: Int { historyBytes + Limits.versionOverheadBytes * historyRecords }
  /// The estimated memory of the keys and their history.
  package var estimatedMemory: Int {
    keyValueBytes + Limits.versionOverheadBytes * keys + historyMemory
  }
}

extension Store {
  /// The oldest revision whose compaction frees about `bytes.upperBound`, but at most `last`. Nil
  /// if compacting up to `last` would free less than `bytes.lowerBound`.
  ///
  /// The search is bounded, so a history of very many small versions takes several compactions.
  package func compaction(freeing bytes: ClosedRange<Int>, through last: Revision) -> Revision? {
    var deletions = contents.deletions.since(contents.compacted.number)
    var (position, sum, revision) = (0, 0, contents.compacted.number)
    for _ in 0..<Limits.compactionSearchVersions {
      var next = garbage.supersededVersion(at: position)
      if let deletion = deletions.first, deletion.revision < next?.dueAt ?? .max {
        let stats = deletions.removeFirst().keys.root.stats
        next = (deletion.revision, stats.bytes + Limits.versionOverheadBytes * stats.records)
      } else {
        position += 1
      }
      guard let next, next.dueAt <= last.number, sum < bytes.upperBound else {
        return sum >= bytes.lowerBound && revision > contents.compacted.number
          ? Revision(revision) : nil
      }
      (sum, revision) = (sum + next.memory, next.dueAt)
    }
    // The search limit was reached, so estimate the freed memory from the average version size.
    let eligible = Double(statistics.historyMemory) * garbage.fraction(dueThrough: last.number)
    return max(sum, Int(eligible)) >= bytes.lowerBound ? Revision(revision) : nil
  }

  /// Whether more than one user can log in.
  package var hasSeveralUsers: Bool { contents.auth.isEnabled && contents.auth.users.count > 1 }
}
