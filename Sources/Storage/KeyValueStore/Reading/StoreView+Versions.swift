internal import RaftTypes

extension StoreView {
  /// The version that `record` superseded, if this state has it.
  ///
  /// If that version was dropped before this view was made, its link may be cut on another thread
  /// at any time. So the link is followed only when the version was not dropped before.
  func predecessor(of record: Record) -> Record? {
    unretainedPredecessor(of: record)?.takeUnretainedValue()
  }

  /// The same without a reference of its own: valid while this view and `record` are.
  func unretainedPredecessor(of record: Record) -> Unmanaged<Record>? {
    // Before the first version of a key there can only be a tombstone, and a link to one is never
    // cut. Before an imported version there can be either.
    let isImported = record.info.past == .imported
    let isFirst = record.version == 1 && !isImported
    guard isFirst || keeps(Garbage.Item(record: record, target: .superseded)) else { return nil }
    guard isFirst || isImported else { return record.unretainedSuperseded }
    return record.unretainedSuperseded.flatMap { link in
      let isKept = link._withUnsafeGuaranteedRef { older in
        !older.isTombstone || keeps(Garbage.Item(record: older, target: .tombstone))
      }
      return isKept ? link : nil
    }
  }

  /// The trees in which keys of a range may have versions of `revision`.
  ///
  /// A key stands with its present life among the living or in the graves, and with an earlier one
  /// in each deletion of a range that ended it. One of these lives at most had begun at `revision`
  /// and not ended.
  func trees(at revision: UInt64, in bounds: Bounds) -> [RecordTree] {
    [live, graves] + deletions.since(revision).filter { $0.touches(bounds) }.map(\.keys)
  }

  /// The version at `revision` of the key whose newest one is `newest`: a tombstone, if it was
  /// deleted then; nil, if it had never been written. One step a version that is newer, as in etcd.
  func version(at revision: UInt64, of newest: Record) -> Record? {
    var record = newest
    while record.info.modRevision > revision {
      guard let older = predecessor(of: record) else { return nil }
      record = older
    }
    return record
  }

  /// Whether it takes long to find the version at `revision`.
  func isFarBack(_ revision: UInt64, from newest: Record) -> Bool {
    var record = newest
    for _ in 0..<Limits.versionsAtOnce {
      guard record.info.modRevision > revision, let older = predecessor(of: record) else {
        return false
      }
      record = older
    }
    return true
  }

  // Versions are dropped in the order of `Garbage`, so the last dropped one decides about all
  // others.
  private func keeps(_ item: Garbage.Item) -> Bool {
    lastDropped.map { $0.precedes(item) } ?? true
  }
}
