internal import ClientProtocol

// Limits what a transaction's reads of old revisions may scan.
//
// The counts decide a command's result, so they use only replicated state. Versions and range
// deletions after a readable revision are never compacted, and all nodes drop a tombstone at the
// same log entry. Tree shapes, and how much memory a node has freed, play no part.
extension StoreView {
  private typealias HistoricalRead = (range: KeyRange, revision: UInt64)

  /// - Precondition: all revisions that the plan reads are available.
  func checkHistoricalReads(of plan: TransactionPlan, comparedKeys: Int) throws(StoreRejection) {
    var (reads, hasWritten) = ([HistoricalRead](), false)
    collectReads(of: plan, into: &reads, &hasWritten)
    guard !reads.isEmpty else { return }
    do throws(StoreRejection) {
      // Try a cheap overestimate first, which counts every later write as inside each range.
      try check(reads, comparedKeys: comparedKeys, isExact: false)
    } catch {
      try check(reads, comparedKeys: comparedKeys, isExact: true)
    }
  }

  /// The number of versions and tombstones of all keys after `revision`.
  func versionCount(after revision: UInt64) -> Int {
    index.count - index.firstPosition(from: revision + 1)
  }

  private func collectReads(
    of plan: TransactionPlan, into reads: inout [HistoricalRead], _ hasWritten: inout Bool
  ) {
    var nested = plan.inner.makeIterator()
    for step in plan.steps {
      switch step {
      case .put, .delete: hasWritten = true
      case .range(let query):
        // The transaction's first write makes the current revision an old one.
        guard let old = query.revision, old < revision || hasWritten else { continue }
        reads.append((query.range, old.number))
      case .transaction:
        if let inner = nested.next() { collectReads(of: inner, into: &reads, &hasWritten) }
      }
    }
  }

  private func check(
    _ reads: [HistoricalRead], comparedKeys: Int, isExact: Bool
  ) throws(StoreRejection) {
    var (keys, versions) = (comparedKeys, 0)
    let limit = max(Limits.traversedVersions, live.count)
    for (range, old) in reads {
      range.withBounds { bounds in
        let trees = trees(at: old, in: bounds)
        let newer =
          isExact
          ? versionCount(after: old, in: bounds, of: trees, limit: limit - versions)
          : versionCount(after: old)
        versions += newer
        // One changed key makes the read visit the whole leaf that holds it.
        keys += min(trees.reduce(0) { $0 + $1.count(in: bounds) }, newer * Limits.keysPerSearch)
        keys += tombstones.count(in: bounds) + deletions.since(old).count
        keys += trees.count * Limits.keysPerSearch
      }
      try checkScan(of: versions, limit: Limits.traversedVersions)
      try checkScan(of: keys, limit: Limits.comparedKeys)
    }
  }

  /// The number of a range's versions and tombstones after `revision`, or `limit + 1` if larger.
  private func versionCount(
    after revision: UInt64, in bounds: KeyBounds, of trees: [KeyValueBTree], limit: Int
  ) -> Int {
    var count = 0
    _ = trees.allSatisfy { tree in
      tree.allSatisfy(in: bounds, since: revision + 1) { newest in
        var next = Optional(newest)
        while count <= limit, let record = next, record.info.modRevision > revision {
          count += 1
          next = predecessor(of: record)
        }
        return count <= limit
      }
    }
    return count
  }
}
