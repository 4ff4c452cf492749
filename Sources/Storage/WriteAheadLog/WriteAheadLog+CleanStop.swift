internal import Determinism
internal import RaftTypes

extension WriteAheadLog {
  /// Records that the whole log is synced, so that no later start takes damage to its end for a
  /// torn write. Call this after the last `sync`. Does nothing if the log is not whole.
  package func recordSyncedEnd() throws(LogError) {
    let isTorn = faulty.keys.last.map { $0 >= possiblyTornFrom } ?? false
    guard poison == nil, durable == last, durable > syncedEnd, !isTorn else { return }
    try SyncedEndFile.write(durable, to: files)
    syncedEnd = durable
  }

  /// Reads what the last clean stop recorded, and narrows `possiblyTornFrom` accordingly.
  func recoverSyncedEnd(_ replay: LogReplay) {
    syncedEnd = SyncedEndFile.read(files) ?? .origin
    // Release 0.3.0 leaves only the shutdown record, whose log end may have been unsynced. It
    // counts if the entry is on the disk or was committed. A node with a full disk commits entries
    // that it has not stored, so a position that this version has recorded takes precedence.
    if let stop = CleanShutdownRecord.read(from: files), stop.incarnation == identity.incarnation,
      stop.logEnd > syncedEnd,
      stop.logEnd == last || (stop.logEnd.index == stop.commit && syncedEnd == .origin)
    {
      syncedEnd = stop.logEnd
      // A full disk must not prevent the start. The position then holds for this process only.
      try? SyncedEndFile.write(syncedEnd, to: files)
    }
    // An earlier release may have overwritten the entry without removing the file.
    if last < syncedEnd || replay.slot(at: syncedEnd.index)?.position == syncedEnd {
      possiblyTornFrom = max(possiblyTornFrom, min(syncedEnd.index, last.index).next)
    }
  }

  /// Durably removes the record before entries that it covers are overwritten. A log that has lost
  /// its end keeps the record until it has caught up.
  func forgetSyncedEnd(overwritingFrom index: LogIndex) throws(LogError) {
    guard index <= syncedEnd.index, durable >= syncedEnd else { return }
    try poisonOnFailure { () throws(FileSystemError) in
      try files.removeIfExists(OnDiskFormat.syncedEndFile)
      try files.syncDirectory(OnDiskFormat.logDirectory)
    }
    syncedEnd = .origin
  }
}
