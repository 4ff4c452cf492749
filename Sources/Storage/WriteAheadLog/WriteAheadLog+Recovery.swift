internal import BinaryCodec
public import RaftTypes

/// The result of `WriteAheadLog.open`.
public enum LogOpenResult<Files: FileSystem> {
  /// The directory was never formatted. The node has no identity and waits to be contacted.
  case unformatted
  /// The log is ready for use, with the state recovered from disk.
  case opened(WriteAheadLog<Files>, Recovery)
}

extension WriteAheadLog {
  /// Opens a data directory and recovers its contents.
  ///
  /// A torn write at the end of the log is truncated. Entries in corrupt records are kept as
  /// `.faulty` placeholders. Throws `.damaged` rather than lose data that may have been
  /// acknowledged. The caller must hold the directory lock.
  /// - Parameter renewal: a disk incarnation ID that has never been used. It is assigned to the
  ///   disk if the hard state is lost.
  /// - Parameter restore: loads the newest snapshot by calling `SnapshotReader.next`, so that one
  ///   pass both loads and verifies the file. If that snapshot is corrupt, the closure is called
  ///   again for the older one and must start over. The caller must discard the loaded state if the
  ///   result has no `snapshot`.
  public static func open(
    _ files: Files, _ options: LogOptions = LogOptions(), renewal: DiskIncarnation,
    restoring restore: (inout SnapshotReader<Files>) throws(LogError) -> Void = { _ in }
  ) throws(LogError) -> LogOpenResult<Files> {
    try open(files, options, renewal: renewal, loading: nil, restoring: restore)
  }

  /// - Parameter limit: If set, `Recovery.unloadedWeights` names the commands that are left empty.
  package static func open(
    _ files: Files, _ options: LogOptions = LogOptions(), renewal: DiskIncarnation,
    loading limit: LogLoadLimit?,
    restoring restore: (inout SnapshotReader<Files>) throws(LogError) -> Void
  ) throws(LogError) -> LogOpenResult<Files> {
    var notes: [LogRecoveryDiagnostic] = []
    guard var identity = try IdentityFile.read(files, repairing: true, &notes) else {
      try rejectDataWithoutIdentity(files)
      return .unformatted
    }
    try syncDirectories(files)
    let snapshotDirectory = try SnapshotDirectory(
      files, identity.cluster, &notes, restoring: restore)
    let opened = try RecoveredLog.read(
      files, identity, covered: snapshotDirectory.usable.first?.descriptor.position.index ?? .zero,
      tail: options.readTail, limit: limit, &notes)
    let (state, continuity) = try reconcile(snapshotDirectory, opened.replay, &notes)
    let hardStateFile: HardStateFile<Files>
    if let found = try HardStateFile.open(files, identity, &notes) {
      hardStateFile = found
    } else {
      let newest = max(opened.last.term, snapshotDirectory.term)
      hardStateFile = try renewIncarnation(
        files, &identity, renewal, HardState(term: newest, vote: nil), &notes)
    }
    let spares = try prepareSpares(files, options, snapshotDirectory, &notes)
    let log = WriteAheadLog(
      files: files, options: options, identity: identity, opened: opened, spares: spares,
      hardStateFile: hardStateFile, snapshots: snapshotDirectory.usable)
    log.recoverSyncedEnd(opened.replay)
    log.segments = opened.obsoleteSegments + log.segments
    while log.segments.count > opened.segments.count { log.dropOldest() }
    if case .replaced(let position) = continuity {
      try log.restartReclaimingSpace(after: position)
    } else if opened.endIsUnreadable {
      try log.abandonSegment()
    }
    return .opened(
      log,
      Recovery(
        identity: identity, ballot: hardStateFile.hardState, state: state,
        damaged: snapshotDirectory.damaged.filter(\.isRepairable).map(\.position),
        slots: continuity == .contiguous ? opened.replay.slots : [], notes: notes,
        possiblyTornFrom: log.possiblyTornFrom,
        lostEnd: log.last < log.syncedEnd ? log.syncedEnd : nil,
        unloadedWeights: continuity == .contiguous ? opened.replay.unloadedWeights : []))
  }

  /// Durably deletes the hard state but keeps the log. The next `open` then gives the disk a new
  /// incarnation ID, which invalidates its earlier votes and acknowledgements. Use this when a disk
  /// has lost acknowledged data. The log must not be open.
  public static func forgetPromises(_ files: Files) throws(LogError) {
    do {
      try files.removeIfExists(OnDiskFormat.hardStateFile)
      try files.syncDirectory("")
    } catch {
      throw LogError(error)
    }
  }

  /// Renames the snapshots at or after `index` to `forked-<index>-<term>`, because they contain
  /// entries that the cluster has discarded. The next `open` starts from an earlier state, or fails
  /// if the log no longer reaches back to one. The log must not be open.
  package static func setAsideSnapshots(_ files: Files, from index: LogIndex) throws(LogError) {
    let directory = OnDiskFormat.snapshotDirectory
    do {
      for name in try files.list(directory).compactMap(SnapshotFileFormat.FileName.init)
      where name.position.index >= index {
        let (number, term) = (name.position.index.number, name.position.term.number)
        try files.rename(name.path, to: "\(directory)/forked-\(number)-\(term)")
      }
      try files.syncDirectory(directory)
    } catch {
      throw LogError(error)
    }
  }

  // Syncs all directories at startup. The previous process may have died between a rename and its
  // directory sync. If the log then appended to the renamed file, or deleted the file it replaces,
  // a power failure could lose data.
  private static func syncDirectories(_ files: Files) throws(LogError) {
    do {
      for directory in ["", OnDiskFormat.logDirectory, OnDiskFormat.snapshotDirectory] {
        try files.syncDirectory(directory)
      }
    } catch {
      throw LogError(error)
    }
  }

  /// Gives the disk a new incarnation ID after its hard state was lost. The identity file is
  /// written before the new hard state. In the opposite order, a crash could leave the old ID with
  /// no record of its vote, and the node could vote twice in one term.
  private static func renewIncarnation(
    _ files: Files, _ identity: inout DiskIdentity, _ renewal: DiskIncarnation,
    _ hardState: HardState,
    _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) -> HardStateFile<Files> {
    precondition(
      renewal != identity.incarnation && renewal != identity.origin,
      "WriteAheadLog: \(identity) cannot be renewed as \(renewal)")
    notes.append(.incarnationRenewed(from: identity.incarnation, to: renewal))
    identity = identity.renewed(renewal)
    try IdentityFile.replace(files, with: identity)
    return try HardStateFile.renew(files, identity, hardState)
  }

  // Checks a directory that has no identity file. Node data in it is acceptable only if formatting
  // was interrupted. Otherwise the identity file was lost, and this method throws.
  private static func rejectDataWithoutIdentity(_ files: Files) throws(LogError) {
    do {
      let names = try files.list("").filter { $0 != OnDiskFormat.lockFile }
      guard !names.contains(OnDiskFormat.identityPartial) else { return }
      let nodeDataNames = [
        OnDiskFormat.hardStateFile, OnDiskFormat.logDirectory, OnDiskFormat.snapshotDirectory,
      ]
      guard names.contains(where: nodeDataNames.contains) else { return }
    } catch {
      throw LogError(error)
    }
    throw .damaged(
      CorruptionReport(
        path: OnDiskFormat.identityFile, offset: 0,
        finding: "the file is missing, but the directory contains other node data"))
  }

  private enum LogContinuity: Equatable {
    case contiguous
    /// The log is discarded and restarts after this snapshot position.
    case replaced(by: LogPosition)
  }

  /// Determines whether the log continues from the newest snapshot or must be discarded in favor of
  /// that snapshot. Throws if there is a gap between them.
  ///
  /// If the newest snapshot is corrupt, the same decision is made using the log position in its
  /// file name. The state machine's state then counts as lost, unless an older snapshot and the log
  /// can rebuild it.
  private static func reconcile(
    _ snapshotDirectory: SnapshotDirectory, _ log: LogReplay, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) -> (RecoveredState, LogContinuity) {
    let usable = snapshotDirectory.usable.first
    let start = usable?.descriptor.position ?? .origin
    let logContains = { (position: LogPosition) in
      log.base == position || log.slot(at: position.index)?.position == position
    }
    let newest = snapshotDirectory.lost?.position ?? start
    // Falling back to an older snapshot requires all log entries between that snapshot and the
    // newest one to be intact.
    let isReadable = log.slots.allSatisfy { slot in
      guard case .faulty(let position) = slot else { return true }
      return position.index <= start.index || position.index > newest.index
    }
    if logContains(newest), logContains(start), isReadable {
      if snapshotDirectory.lost != nil { notes.append(.fellBack(to: start)) }
      return (.intact(usable), .contiguous)
    }
    // The first index of the log, or of its next entry when it is empty.
    let first = log.slots.first?.position.index ?? log.base.index.next
    let isReplaceable = !log.slots.isEmpty || log.base.index < newest.index
    guard newest != .origin, logContains(newest) || (first <= newest.index.next && isReplaceable)
    else {
      throw .damaged(
        CorruptionReport(
          path: OnDiskFormat.logDirectory, offset: 0,
          finding:
            """
            entries are missing: the log begins after \(log.base), but the snapshot ends at \
            \(newest)
            """
        ))
    }
    let continuity = logContains(newest) ? LogContinuity.contiguous : .replaced(by: newest)
    if continuity != .contiguous { notes.append(.logReplaced(by: newest)) }
    guard let lost = snapshotDirectory.lost else { return (.intact(usable), continuity) }
    notes.append(.stateLost(at: lost.position))
    return (.lost(lost), continuity)
  }

  /// Removes crash leftovers and obsolete snapshots, then loads the spare segments and the reserve
  /// file.
  private static func prepareSpares(
    _ files: Files, _ options: LogOptions, _ snapshotDirectory: SnapshotDirectory,
    _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) -> SpareSegmentPool<Files> {
    do {
      let names = try files.list(OnDiskFormat.logDirectory).sorted()
      let partials = names.filter { $0.hasSuffix(".partial") }.map { "wal/" + $0 }
      for path in partials + snapshotDirectory.unfinished {
        try files.removeIfExists(path)
        // Do not report spares: one that is not zero-filled has a `.partial` name even after a
        // clean stop.
        if !path.hasPrefix("wal/spare-") { notes.append(.unfinishedRemoved(path: path)) }
      }
      for path in snapshotDirectory.obsolete { try files.removeIfExists(path) }
      var spares: [SpareSegment] = []
      for number in names.compactMap(OnDiskFormat.spareNumber) {
        let size = try files.open(OnDiskFormat.sparePath(number)).size()
        spares.append(SpareSegment(number: number, size: size))
      }
      let hasReserve = try isReserveValid(files, options)
      var pool = SpareSegmentPool(
        files: files, options: options, spares: spares, hasReserve: hasReserve)
      if pool.restoreReserve(), let job = pool.nextReserveJob() {
        pool.jobFinished(job, succeeded: (try? job.carryOut(on: files)) != nil)
      }
      if !pool.hasReserve { notes.append(.reserveMissing) }
      return pool
    } catch {
      throw LogError(error)
    }
  }

  private static func isReserveValid(
    _ files: Files, _ options: LogOptions
  ) throws(FileSystemError) -> Bool {
    guard try files.exists(OnDiskFormat.reserveFile) else { return false }
    let file = try files.open(OnDiskFormat.reserveFile)
    guard try file.size() == options.reserveSize else { return false }
    // Treat a zero-filled reserve file, as written by release 67a7e5d, as invalid: zeros reserve no
    // space on compressing file systems.
    let beginning = try file.read(1 << 10, at: 0)
    return beginning.isEmpty || beginning.contains { $0 != 0 }
  }
}
