internal import ClientProtocol
internal import RaftTypes

/// What a deletion took away.
struct Deleted {
  var count = 0
  /// The keys as they were, if asked for.
  var previous: [KeyValue] = []

  var outcome: CommandResult.Outcome { .deleted(count: UInt64(count), previous: previous) }
  var stepResult: TransactionResult.StepResult {
    .deleted(count: UInt64(count), previous: previous)
  }
}

extension Store {
  /// How many keys one entry may bury one by one.
  var mostDeletedSingly: Int { contents.level > .first ? deletedSingly : .max }

  /// Deletes the keys of a range at `revision`, which the caller makes the store's if there were
  /// any.
  ///
  /// - Parameter singly: how many more keys this entry may bury one by one.
  mutating func remove(
    _ delete: Delete, at revision: Revision, order: UInt16 = 0, singly: inout Int
  ) -> Deleted {
    let count = delete.range.withBounds { contents.live.count(in: $0) }
    guard count > 0 else { return Deleted() }
    guard count <= singly else { return cut(delete, at: revision, order: order) }
    singly -= count
    return bury(delete, at: revision, order: order)
  }

  // A tombstone for each key.
  private mutating func bury(_ delete: Delete, at revision: Revision, order: UInt16) -> Deleted {
    var doomed: [Record] = []
    contents.forEachLive(in: delete.range) { record in
      doomed.append(record)
      return true
    }
    for record in doomed {
      _ = contents.live.remove(Position(record.key))
      if record.info.hasLease { detach(record.key, from: record.lease) }
      let tombstone = Record.tombstone(
        key: record.key, at: revision.number, order: order, superseding: record)
      contents.index.append(tombstone)
      contents.graves.insert(tombstone)
      contents.recordHash &+= tombstone.stateHash
      contents.liveBytes -= record.byteCount
      contents.historyBytes += record.byteCount + tombstone.byteCount
      contents.historyCount += 2
      garbage.append(supersededBy: tombstone)
      garbage.append(tombstone: tombstone)
    }
    return Deleted(
      count: doomed.count, previous: delete.wantsPrevious ? doomed.map { KeyValue($0) } : [])
  }

  // All of them at once.
  private mutating func cut(_ delete: Delete, at revision: Revision, order: UInt16) -> Deleted {
    let keys = delete.range.withBounds { contents.live.cut($0) }
    let tally = keys.root.tally
    contents.liveBytes -= tally.bytes
    contents.deletions.append(
      RangeDeletion(revision: revision.number, range: delete.range, order: order, keys: keys))
    if contents.leases.implicitCount > 0 {
      _ = keys.allSatisfy(in: Bounds(low: .start, high: nil)) { record in
        if record.info.hasLease { vacated.append(record.lease) }
        return true
      }
    }
    var deleted = Deleted(count: tally.records)
    guard delete.wantsPrevious else { return deleted }
    deleted.previous.reserveCapacity(tally.records)
    var cursor = Cursor(keys, from: .start)
    while let record = cursor.record {
      deleted.previous.append(KeyValue(record))
      cursor.advance()
    }
    return deleted
  }

  /// Whether a compaction has given up what was deleted at this revision: see `Garbage.isDue`.
  func mayDropDeletion(of revision: UInt64) -> Bool {
    let compacted = contents.compacted.number
    return contents.keepsLast ? revision < compacted : revision <= compacted
  }

  /// Lets go of the next key that a compaction has caught up with, if its turn has come: behind
  /// all versions that were superseded before.
  mutating func dropDeletedKey() -> Bool {
    guard let due = contents.deletions.nextDue, mayDropDeletion(of: due),
      garbage.nextDue.map({ due < $0 }) ?? true, let record = contents.deletions.removeFirstKey()
    else { return false }
    contents.recordHash &-= record.stateHash
    if record.info.hasLease, contents.live.find(Position(record.key))?.lease != record.lease {
      contents.leases.detach(record.key, from: record.lease)
    }
    return true
  }
}
