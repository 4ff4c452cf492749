internal import ClientProtocol
public import RaftTypes

// Compacted history is freed in small batches, so that no entry stalls a replica.
extension Store {
  /// When the leader should next propose a `Command.Operation.timePasses` entry, or nil if no
  /// compacted history waits to be freed and no old password to be dropped. Both happen as entries
  /// are applied, so an idle cluster needs these extra entries.
  public var nextDue: LogTime? {
    let pause = Limits.collectionBatch / Limits.versionsFreedPerMillisecond
    let due =
      hasHistoryToFree ? contents.appliedTime.milliseconds + pause : contents.auth.nextOverlapEnd
    return due == .max ? nil : LogTime(milliseconds: due)
  }

  /// Whether some compacted history has not been freed yet.
  package var hasHistoryToFree: Bool {
    garbage.next(compacted: contents.compacted.number, at: level) != nil
      || contents.deletions.nextDue.map { mayDropDeletion(of: $0) } ?? false
      || deletionWithCompactedValues != nil
  }

  /// Frees the memory of a batch of compacted key versions that no `StoreView` can read any more.
  /// Call this periodically. It does not affect replicated state, so it needs no log entry.
  public mutating func freeDropped() {
    if reclaimer.hasPending {
      reclaimer.reclaim(&contents.epoch, limit: Limits.versionsFreedWhenIdle)
    }
    contents.index.trim(
      before: contents.compacted.number, limit: Limits.indexRecordsTrimmedWhenIdle)
  }

  /// Compacts the history before `revision`. That history becomes unreadable immediately, but is
  /// freed gradually: each later log entry frees a bounded number of records.
  mutating func compact(to revision: Revision) -> CommandResult {
    guard revision <= contents.revision else {
      return result(.refused(.futureRevision(current: contents.revision)))
    }
    if revision == Revision(0), contents.level > .first {
      dropGarbage(Limits.versionsFreedWhenIdle)
    }
    guard revision > contents.compacted else {
      return result(.refused(.compacted(oldest: contents.oldestRevision)))
    }
    contents.compacted = revision
    // Only here, and not in a restore's revision jump, so that restored keys keep their authors.
    contents.authors.compact(to: revision)
    return result(.compacted)
  }

  /// Drops a batch of compacted versions. Both inputs derive from the log, so all replicas drop the
  /// same versions at the same entry.
  ///
  /// - Parameter elapsed: the milliseconds of log time since the previous entry.
  /// - Parameter added: the number of versions that the entry added to the history.
  mutating func collectGarbage(elapsed: UInt64, added: Int) {
    let cappedElapsed = min(elapsed, Limits.collectionBatch / Limits.versionsFreedPerMillisecond)
    let batchSize =
      Limits.versionsFreedPerEntry + 2 * added
      + Int(cappedElapsed * Limits.versionsFreedPerMillisecond)
    dropGarbage(batchSize)
  }

  private mutating func dropGarbage(_ batchSize: Int) {
    // Trim the revision index in larger batches, because it lists current versions as well as the
    // obsolete ones dropped below.
    contents.index.trim(before: contents.compacted.number, limit: 4 * batchSize)
    for _ in 0..<batchSize {
      if dropDeletedKey() { continue }
      if let item = garbage.pop(compacted: contents.compacted.number, at: level) {
        drop(item)
      } else if !dropDeletedValue() {
        break
      }
    }
    // Dropping a version only hides it; `reclaim` frees its memory. Allow twice the batch size
    // here, to clear any backlog that built up while a reader held an old view.
    reclaimer.reclaim(&contents.epoch, limit: 2 * batchSize)
  }

  private mutating func drop(_ item: ObsoleteVersionQueue.ObsoleteVersion) {
    let dropped: VersionRecord
    switch item.target {
    case .superseded:
      guard let superseded = item.record.superseded else {
        preconditionFailure("Store: garbage at \(contents.appliedIndex) is not in its chain")
      }
      dropped = superseded
      reclaimer.append(item.record)
      contents.lastDropped.superseded = item
    case .tombstone:
      dropped = item.record
      contents.lastDropped.tombstone = item
      // Remove the tombstone from the tombstone tree if it is still there. If the key was
      // recreated, the tombstone is referenced by the key's first new version instead, and is freed
      // together with that version.
      let position = KeyPosition(dropped.key)
      if contents.tombstones.find(position) === dropped { _ = contents.tombstones.remove(position) }
    }
    contents.recordHash &-= dropped.stateHash
    contents.historyBytes -= dropped.byteCount
    contents.quotas.add(bytes: -dropped.byteCount, at: dropped.key)
    contents.historyCount -= 1
  }
}
