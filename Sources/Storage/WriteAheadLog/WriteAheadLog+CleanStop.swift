internal import Determinism
internal import RaftTypes

extension WriteAheadLog {
  /// Records that the whole log is synced, so that startup does not mistake corruption at its end
  /// for a torn write. Does nothing if the log has failed, has unsynced or possibly torn entries,
  /// or its end is already recorded.
  /// - Returns: the written file. Sync it on another thread, so that no append waits for that.
  package func writeSyncedEnd() throws(LogError) -> SyncedEndFile? {
    guard isWhole, durable > syncedEnd else { return nil }
    // Set this first: even a failed write may reach the disk, and `forgetSyncedEnd` must then
    // remove it.
    syncedEnd = durable
    return try SyncedEndFile.write(durable, to: files)
  }

  /// Rewrites `SyncedEndFile` if it was deleted or could not be created.
  package func restoreSyncedEnd() throws(LogError) -> SyncedEndFile? {
    guard syncedEnd > .origin, (try? files.exists(OnDiskFormat.syncedEndFile)) == false else {
      return nil
    }
    return try SyncedEndFile.write(syncedEnd, to: files)
  }

  /// Durably records the end at a clean stop, even if an earlier write or sync of it has failed.
  package func recordSyncedEnd() throws(LogError) {
    guard isWhole, durable >= syncedEnd, durable != .origin else { return }
    syncedEnd = durable
    try SyncedEndFile.write(durable, to: files).sync(on: files, withName: true)
  }

  private var isWhole: Bool {
    poison == nil && durable == last && faulty.keys.last.map { $0 < possiblyTornFrom } ?? true
  }

  /// Reads what an earlier process recorded, and narrows `possiblyTornFrom` accordingly.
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
      try? SyncedEndFile.write(syncedEnd, to: files).sync(on: files)
    }
    // An earlier release may have overwritten the entry without removing the file.
    if last < syncedEnd || replay.slot(at: syncedEnd.index)?.position == syncedEnd {
      possiblyTornFrom = max(possiblyTornFrom, min(syncedEnd.index, last.index).next)
    }
  }

  /// Durably removes `SyncedEndFile` before entries that it covers are overwritten. A log that has
  /// lost synced entries keeps the file until it has caught up.
  func forgetSyncedEnd(overwritingFrom index: LogIndex) throws(LogError) {
    guard index <= syncedEnd.index, durable >= syncedEnd else { return }
    try poisonOnFailure { () throws(FileSystemError) in
      try files.removeIfExists(OnDiskFormat.syncedEndFile)
      try files.syncDirectory(OnDiskFormat.logDirectory)
    }
    syncedEnd = .origin
  }
}
