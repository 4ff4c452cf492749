internal import RaftTypes

extension StoreView {
  /// The previous version of `record`'s key, or nil if there is none or compaction dropped it
  /// before this view was created.
  ///
  /// Another thread may free a dropped version at any time, so the link to it is never read.
  func predecessor(of record: VersionRecord) -> VersionRecord? {
    unretainedPredecessor(of: record)?.takeUnretainedValue()
  }

  /// Like `predecessor(of:)`, but unretained. Valid as long as this view and `record` are alive.
  func unretainedPredecessor(of record: VersionRecord) -> Unmanaged<VersionRecord>? {
    // The link of a key's version 1 is always safe to read: it can only point to a tombstone, and
    // such links are never cleared. A version imported from another store gives no such guarantee,
    // because it can follow a tombstone or a value.
    let isImported = record.info.versionEncoding == .imported
    let isFirst = record.version == 1 && !isImported
    guard isFirst || keeps(GarbageQueue.ObsoleteVersion(record: record, target: .superseded)) else {
      return nil
    }
    guard isFirst || isImported else { return record.unretainedSuperseded }
    return record.unretainedSuperseded.flatMap { link in
      let isKept = link._withUnsafeGuaranteedRef { older in
        !older.isTombstone || keeps(GarbageQueue.ObsoleteVersion(record: older, target: .tombstone))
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

  // Whether compaction had not yet dropped `item` when this view was created. Versions are dropped
  // in `GarbageQueue` order, so exactly those after `lastDropped` remain.
  private func keeps(_ item: GarbageQueue.ObsoleteVersion) -> Bool {
    lastDropped.map { $0.precedes(item) } ?? true
  }
}
