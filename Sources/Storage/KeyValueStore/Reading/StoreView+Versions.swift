internal import RaftTypes

extension StoreView {
  /// The version that `record` superseded, if this view has it.
  ///
  /// A version dropped before the view was created may be unlinked by another thread at any time,
  /// so its link is never followed.
  func predecessor(of record: VersionRecord) -> VersionRecord? {
    unretainedPredecessor(of: record)?.takeUnretainedValue()
  }

  /// Like `predecessor(of:)`, but unretained. Valid as long as this view and `record` are alive.
  func unretainedPredecessor(of record: VersionRecord) -> Unmanaged<VersionRecord>? {
    // Version 1 of a key can only follow a tombstone, and tombstones are never unlinked. An
    // imported version can follow a tombstone or a value.
    let isImported = record.info.versionEncoding == .imported
    let isFirst = record.version == 1 && !isImported
    guard isFirst || keeps(GarbageQueue.Item(record: record, target: .superseded)) else {
      return nil
    }
    guard isFirst || isImported else { return record.unretainedSuperseded }
    return record.unretainedSuperseded.flatMap { link in
      let isKept = link._withUnsafeGuaranteedRef { older in
        !older.isTombstone || keeps(GarbageQueue.Item(record: older, target: .tombstone))
      }
      return isKept ? link : nil
    }
  }

  /// The trees that may hold versions of keys in `bounds` at `revision`.
  ///
  /// A key's current generation is in `live` or `tombstones`. Each earlier generation that a range
  /// deletion ended is in that deletion's tree. At most one generation existed at `revision`.
  func trees(at revision: UInt64, in bounds: KeyBounds) -> [RecordTree] {
    [live, tombstones] + deletions.since(revision).filter { $0.overlaps(bounds) }.map(\.keys)
  }

  /// Follows the chain from `newest` to the version at `revision`: a tombstone if the key was
  /// deleted then, or nil if it was not yet written. Linear in the number of newer versions, as in
  /// etcd.
  func version(at revision: UInt64, of newest: VersionRecord) -> VersionRecord? {
    var record = newest
    while record.info.modRevision > revision {
      guard let older = predecessor(of: record) else { return nil }
      record = older
    }
    return record
  }

  /// Whether reaching the version at `revision` takes too many steps for an inline read.
  func isDeepInHistory(_ revision: UInt64, from newest: VersionRecord) -> Bool {
    var record = newest
    for _ in 0..<Limits.inlineReadVersions {
      guard record.info.modRevision > revision, let older = predecessor(of: record) else {
        return false
      }
      record = older
    }
    return true
  }

  // Versions are dropped in `GarbageQueue` order, so exactly those after `lastDropped` are kept.
  private func keeps(_ item: GarbageQueue.Item) -> Bool {
    lastDropped.map { $0.precedes(item) } ?? true
  }
}
