internal import RaftTypes

extension StoreView {
  /// The previous version of `record`'s key, or nil if there is none or compaction dropped it
  /// before this view was created.
  ///
  /// If the previous version was dropped, this method does not read `record`'s pointer to it,
  /// because another thread may free that version at any time.
  func predecessor(of record: VersionRecord) -> VersionRecord? {
    unretainedPredecessor(of: record)?.takeUnretainedValue()
  }

  /// Like `predecessor(of:)`, but unretained. Valid as long as this view and `record` are alive.
  func unretainedPredecessor(of record: VersionRecord) -> Unmanaged<VersionRecord>? {
    // If a record has version number 1, its pointer to the previous record is always safe to read:
    // the previous record can only be a tombstone, and pointers to tombstones are never cleared.
    // This does not apply to a record imported from another store, whose predecessor can be either
    // a tombstone or a value.
    let isImported = record.info.versionEncoding == .imported
    let isFirst = record.version == 1 && !isImported
    guard
      isFirst || keeps(ObsoleteVersionQueue.ObsoleteVersion(record: record, target: .superseded))
    else {
      return nil
    }
    guard isFirst || isImported else { return record.unretainedSuperseded }
    return record.unretainedSuperseded.flatMap { link in
      let isKept = link._withUnsafeGuaranteedRef { older in
        !older.isTombstone
          || keeps(ObsoleteVersionQueue.ObsoleteVersion(record: older, target: .tombstone))
      }
      return isKept ? link : nil
    }
  }

  /// The trees that may hold versions of keys in `bounds` at `revision`.
  ///
  /// A key's newest chain of versions is in `live` or `tombstones`. A range deletion moves the
  /// chain into the deletion's own tree, and a later write starts a new chain. A key can thus be in
  /// several trees, but at most one of them has a version that was live at `revision`.
  func trees(at revision: UInt64, in bounds: KeyBounds) -> [KeyValueBTree] {
    [live, tombstones] + deletions.since(revision).filter { $0.overlaps(bounds) }.map(\.keys)
  }

  /// Returns the version of a key that was current at `revision`, searching backward from `newest`.
  /// The result is a tombstone if the key was deleted at that point, or nil if it had not been
  /// written yet. The cost is linear in the number of newer versions, as in etcd.
  func version(at revision: UInt64, of newest: VersionRecord) -> VersionRecord? {
    var record = newest
    while record.info.modRevision > revision {
      guard let older = predecessor(of: record) else { return nil }
      record = older
    }
    return record
  }

  /// Whether the key has so many versions newer than `revision` that the read should run on a
  /// background thread.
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

  // Whether the old key version `item` still existed when this view was created. Compaction drops
  // each kind in `ObsoleteVersionQueue` order, so a version still existed exactly if it sorts after
  // the last dropped one of its kind.
  private func keeps(_ item: ObsoleteVersionQueue.ObsoleteVersion) -> Bool {
    let last = item.target == .superseded ? lastDropped.superseded : lastDropped.tombstone
    return last.map { $0.precedes(item) } ?? true
  }
}
