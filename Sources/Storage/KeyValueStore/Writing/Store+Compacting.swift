internal import ClientProtocol
public import RaftTypes

// History that a compaction has given up goes in small portions, so that no entry stalls a replica.
extension Store {
  /// When the state has something to do that it does only with an entry, whatever that carries;
  /// nil: never. The leader sees to it that one comes (`Command.Operation.timePasses`).
  public var nextDue: LogTime? {
    let isDue =
      garbage.isDue(compacted: contents.compacted.number, keepsLast: contents.keepsLast)
      || contents.deletions.nextDue.map { mayDropDeletion(of: $0) } ?? false
    let pause = Limits.collectedAtOnce / Limits.collectedPerMillisecond
    return isDue ? LogTime(milliseconds: contents.appliedTime.milliseconds + pause) : nil
  }

  /// Frees a part of what was dropped while views could still read it. No part of the state, so it
  /// needs no entry: to be called now and then.
  public mutating func freeDropped() {
    if severance.isWaiting { severance.settle(&contents.era, limit: Limits.collectedWhenIdle) }
    contents.index.trim(before: contents.compacted.number, limit: Limits.trimmedWhenIdle)
  }

  /// Forgets the history before `revision`: it can no longer be read from now on, and its records
  /// are dropped with the entries that follow, a bounded number with each, so that no entry stalls
  /// the replica.
  mutating func compact(to revision: Revision) -> CommandResult {
    guard revision <= contents.revision else {
      return result(.refused(.futureRevision(current: contents.revision)))
    }
    if revision == Revision(0), contents.level > .first { dropGarbage(Limits.collectedWhenIdle) }
    guard revision > contents.compacted else {
      return result(.refused(.compacted(oldest: contents.oldestRevision)))
    }
    contents.compacted = revision
    return result(.compacted)
  }

  /// Drops a part of what a compaction allows to go.
  ///
  /// - Parameters: by how many milliseconds the entry moved log time, and how many versions it
  ///   added: both follow from the log, so that all replicas drop the same with the same entry.
  mutating func collectGarbage(elapsed: UInt64, added: Int) {
    let overTime = min(elapsed, Limits.collectedAtOnce / Limits.collectedPerMillisecond)
    let portion =
      Limits.collectedPerEntry + 2 * added + Int(overTime * Limits.collectedPerMillisecond)
    dropGarbage(portion)
  }

  private mutating func dropGarbage(_ portion: Int) {
    // The index also has the versions that stay, so it is trimmed faster than others are dropped.
    contents.index.trim(before: contents.compacted.number, limit: 4 * portion)
    for _ in 0..<portion {
      if dropDeletedKey() { continue }
      guard let item = nextGarbage() else { break }
      drop(item)
    }
    // Twice as fast as they are dropped, so that what waited for a view has an end, too.
    severance.settle(&contents.era, limit: 2 * portion)
  }

  private mutating func nextGarbage() -> Garbage.Item? {
    garbage.pop(compacted: contents.compacted.number, keepsLast: contents.keepsLast)
  }

  private mutating func drop(_ item: Garbage.Item) {
    let dropped: Record
    switch item.target {
    case .superseded:
      guard let superseded = item.record.superseded else {
        preconditionFailure("Store: garbage at \(contents.appliedIndex) is not in its chain")
      }
      dropped = superseded
      severance.append(item.record)
    case .tombstone:
      dropped = item.record
      // Of a key that exists again it stays behind the first of the new versions until that goes:
      // a link to a tombstone is never cut.
      let position = Position(dropped.key)
      if contents.graves.find(position) === dropped { _ = contents.graves.remove(position) }
    }
    contents.recordHash &-= dropped.stateHash
    contents.historyBytes -= dropped.byteCount
    contents.historyCount -= 1
    contents.lastDropped = item
  }
}
