internal import RaftTypes

extension WriteAheadLog {
  /// Registers a finished snapshot. Only the two newest snapshots are kept, as determined by log
  /// index rather than file name or time (pitfall 34). If a newer snapshot is already registered,
  /// `snapshot` is discarded (pitfall 33). Background jobs remove the discarded files.
  /// - Returns: whether `snapshot` became the newest.
  @discardableResult
  public func adopt(_ snapshot: SnapshotFile) throws(LogError) -> Bool {
    try rejectIfPoisoned()
    guard !snapshots.contains(where: { $0.path == snapshot.path }) else { return false }
    let isNewest = snapshots.allSatisfy {
      $0.descriptor.position.index < snapshot.descriptor.position.index
    }
    let obsolete = isNewest ? Array(snapshots.dropFirst()) : [snapshot]
    for file in obsolete { spares.retire(snapshot: file.path) }
    if isNewest { snapshots = [snapshot] + snapshots.prefix(1) }
    return isNewest
  }

  /// Frees disk space for a snapshot by queuing all spare segments but one for removal.
  public func makeRoom() { spares.releaseSpares() }
}
