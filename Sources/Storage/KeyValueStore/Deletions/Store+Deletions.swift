internal import ClientProtocol
internal import RaftTypes

struct DeletionResult {
  var count = 0
  /// The deleted key-value pairs, if the request asked for them.
  var previous: [KeyValue] = []

  var outcome: CommandResult.Outcome { .deleted(count: UInt64(count), previous: previous) }
  var stepResult: TransactionResult.StepResult {
    .deleted(count: UInt64(count), previous: previous)
  }
}

extension Store {
  /// The maximum number of keys that one log entry deletes with individual tombstones.
  var maxTombstonesPerEntry: Int { contents.level > .first ? tombstoneLimit : .max }

  /// Deletes the keys in a range at `revision`. The caller must advance the store's revision if any
  /// were deleted.
  ///
  /// - Parameter tombstoneBudget: how many more tombstones this entry may create.
  mutating func remove(
    _ delete: Delete, at revision: Revision, order: UInt16 = 0, tombstoneBudget: inout Int
  ) -> DeletionResult {
    let count = delete.range.withBounds { contents.live.count(in: $0) }
    guard count > 0 else { return DeletionResult() }
    guard count <= tombstoneBudget else { return deleteRange(delete, at: revision, order: order) }
    tombstoneBudget -= count
    return deleteWithTombstones(delete, at: revision, order: order)
  }

  private mutating func deleteWithTombstones(_ delete: Delete, at revision: Revision, order: UInt16)
    -> DeletionResult
  {
    var records: [VersionRecord] = []
    contents.forEachLive(in: delete.range) { record in
      records.append(record)
      return true
    }
    for record in records {
      _ = contents.live.remove(KeyPosition(record.key))
      if record.info.hasLease { detach(record.key, from: record.lease) }
      let tombstone = VersionRecord.tombstone(
        key: record.key, at: revision.number, order: order, superseding: record)
      contents.index.append(tombstone)
      contents.tombstones.insert(tombstone)
      contents.recordHash &+= tombstone.stateHash
      contents.liveBytes -= record.byteCount
      contents.historyBytes += record.byteCount + tombstone.byteCount
      contents.historyCount += 2
      contents.quotas.add(bytes: tombstone.byteCount, keys: -1, at: tombstone.key)
      garbage.append(supersededBy: tombstone)
      garbage.append(tombstone: tombstone)
    }
    return DeletionResult(
      count: records.count, previous: delete.wantsPrevious ? records.map { KeyValue($0) } : [])
  }

  // Deletes a large range by moving its keys from the live tree into a `RangeDeletion`, instead of
  // writing a tombstone for each key.
  private mutating func deleteRange(_ delete: Delete, at revision: Revision, order: UInt16)
    -> DeletionResult
  {
    let keys = delete.range.withBounds { contents.live.removeRange($0) }
    let stats = keys.root.stats
    contents.liveBytes -= stats.bytes
    contents.quotas.subtractKeys(of: keys)
    contents.deletions.append(
      RangeDeletion(revision: revision.number, range: delete.range, order: order, keys: keys))
    if contents.leases.implicitCount > 0 {
      _ = keys.allSatisfy(in: KeyBounds(low: .start, high: nil)) { record in
        if record.info.hasLease { detachedLeases.append(record.lease) }
        return true
      }
    }
    var deleted = DeletionResult(count: stats.records)
    guard delete.wantsPrevious else { return deleted }
    deleted.previous.reserveCapacity(stats.records)
    var cursor = TreeCursor(keys, from: .start)
    while let record = cursor.record {
      deleted.previous.append(KeyValue(record))
      cursor.advance()
    }
    return deleted
  }

  /// Whether compaction allows a range deletion at `revision` to be dropped. Mirrors
  /// `ObsoleteVersionQueue.next`.
  func mayDropDeletion(of revision: UInt64) -> Bool {
    let compacted = contents.compacted.number
    return contents.keepsDeletesAtCompactedRevision ? revision < compacted : revision <= compacted
  }

  /// Frees one key of the oldest range deletion. Returns false if that deletion is not yet
  /// compacted, or if older superseded versions must be freed first.
  mutating func dropDeletedKey() -> Bool {
    guard let due = contents.deletions.nextDue, mayDropDeletion(of: due),
      garbage.nextDue.map({ due < $0 }) ?? true, let record = contents.deletions.removeFirstKey()
    else { return false }
    contents.recordHash &-= record.stateHash
    contents.quotas.add(bytes: -record.byteCount, at: record.key)
    if record.info.hasLease, contents.live.find(KeyPosition(record.key))?.lease != record.lease {
      contents.leases.detach(record.key, from: record.lease)
    }
    return true
  }

  /// The index of the first compacted range deletion that still has values to drop.
  var deletionWithCompactedValues: Int? {
    guard let due = contents.deletions.nextDue, contents.hidesPreviousValues(at: due) else {
      return nil
    }
    let sameRevision = contents.deletions.prefixCount { $0.revision == due }
    let index = contents.deletions[0..<sameRevision].prefixCount { $0.firstWithValue == nil }
    return index < sameRevision ? index : nil
  }

  /// Frees one value of a range deletion at the compacted revision. The key stays, for a watch that
  /// starts there. Returns false if no value is left.
  /// - Precondition: nothing else can be dropped, so the deleted keys have no older versions.
  mutating func dropDeletedValue() -> Bool {
    guard let index = deletionWithCompactedValues else { return false }
    if let (old, new) = contents.deletions.dropValue(at: index) {
      contents.recordHash &+= new.stateHash &- old.stateHash
      contents.quotas.add(bytes: new.byteCount - old.byteCount, at: new.key)
    }
    return true
  }
}
