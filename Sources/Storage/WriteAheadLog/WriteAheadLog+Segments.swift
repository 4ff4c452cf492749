internal import Determinism
public import RaftTypes

extension WriteAheadLog {
  /// Returns the next background job, or nil if there is none. Run `SpareSegmentJob.carryOut` on
  /// another thread, then call `ended` before requesting the next job.
  ///
  /// Obsolete files are cleaned up first, then a spare segment is created if there is none. If no
  /// jobs are run, obsolete files remain and `append` creates segments without zeros.
  public func orderSpare() -> SpareSegmentJob? { nextCleanupJob() ?? nextPreallocationJob() }

  func nextCleanupJob() -> SpareSegmentJob? { spares.nextCleanupJob() }

  private func nextPreallocationJob() -> SpareSegmentJob? {
    let needsSpare =
      spares.spares.isEmpty && spares.restoreReserve(leavingFree: options.segmentSize)
    return spares.nextReserveJob() ?? (needsSpare ? spares.makeJob() : nil)
  }

  /// Reports the result of a job. A failed job is issued again if it is still needed.
  public func ended(_ job: SpareSegmentJob, isDone: Bool) {
    spares.jobFinished(job, succeeded: isDone)
  }

  /// Syncs the current segment and starts a new one that is large enough for `chunk`.
  func rotate(for chunk: SingleRecordEntries) throws(LogError) {
    try syncBatch()
    try startSegment(stored: chunk.size, base: last, previous: batch.chain, isReset: false)
  }

  /// Continues in a new segment, because the last sector of this one cannot be read.
  func abandonSegment() throws(LogError) {
    try startSegment(stored: 0, base: last, previous: batch.chain, isReset: false)
  }

  // Syncs pending records before switching to a new segment. A half-finished switch cannot be
  // undone, so any error here, even a full disk, makes the log reject all further writes. Segments
  // are preallocated, so only copy-on-write file systems can run out of space at this point.
  private func syncBatch() throws(LogError) {
    guard !batch.isEmpty else { return }
    try poisonOnFailure { () throws(FileSystemError) in
      try batch.write(to: file)
      try file.sync()
    }
    batch.finish()
    segments[segments.count - 1].noteSynced(batch.lastRecord)
    durable = last
  }

  private func startSegment(
    stored: Int, base: LogPosition, previous: UInt32, isReset: Bool
  ) throws(LogError) {
    let size = OnDiskFormat.segmentSize(nominal: options.segmentSize, stored: stored)
    try spares.reserve([size])
    guard let spare = spares.take(size) else { preconditionFailure("no spare of \(size) bytes") }
    let header = SegmentHeader(
      sequence: segments[segments.count - 1].sequence + 1, disk: identity, size: spare.size,
      base: base, previous: previous, isReset: isReset)
    file = try poisonOnFailure { () throws(FileSystemError) in
      try SegmentHeader.install(header, in: files, spare: spare.path)
    }
    segments.append(
      LogSegment(sequence: header.sequence, size: header.size, highestIndex: base.index))
    batch = RecordBatch(
      sequence: header.sequence, start: OnDiskFormat.firstRecord, chain: previous,
      compressor: batch.compressor)
  }

  /// Drops the segments that have no entry above `index`. Background jobs remove or recycle the
  /// files; a crash before that only leaves a longer log. Entries after the older of the two
  /// snapshots are always kept, as a fallback in case the newer one is corrupt (pitfall 35).
  /// Nothing is compacted with fewer than two snapshots.
  /// - Returns: whether any segment was dropped.
  @discardableResult
  public func compact(through index: LogIndex) throws(LogError) -> Bool {
    try rejectIfPoisoned()
    let limit = min(index, snapshots.count < 2 ? .zero : snapshots[1].descriptor.position.index)
    let before = segments.count
    while segments.count > 1, segments[0].highestIndex <= limit { dropOldest() }
    return segments.count < before
  }

  /// Durably discards the whole log, including entries that conflict with the snapshot (Raft §7,
  /// pitfall 32), so that the log ends at the snapshot. Call this after `adopt` for a received
  /// snapshot. If it throws `.diskFull`, the log is unchanged.
  /// - Precondition: `snapshot` or a newer snapshot is on disk. If a newer one is on disk, another
  ///   reset to that snapshot must follow. Should the node crash before then, startup recovery
  ///   performs that reset.
  public func reset(to snapshot: SnapshotDescriptor) throws(LogError) {
    try rejectIfPoisoned()
    precondition(
      snapshots.contains { $0.descriptor.position.index >= snapshot.position.index },
      "reset to \(snapshot.position), the newest snapshot is \(snapshots.first?.path ?? "none")")
    try restart(after: snapshot.position)
  }

  /// Durably discards the log and starts an empty one after `position`. A snapshot on disk, even a
  /// corrupt one, must cover `position`.
  func restart(after position: LogPosition) throws(LogError) {
    if position < syncedEnd { try forgetSyncedEnd(overwritingFrom: syncedEnd.index) }
    try startSegment(stored: 0, base: position, previous: 0, isReset: true)
    last = position
    durable = last
    faulty.removeAll { _, _ in true }
    while segments.count > 1 { dropOldest() }
  }

  /// Discards the log at startup and starts an empty one after `position`. If the disk is full, it
  /// reuses the space of the oldest segment, unless that is the only segment or has entries after
  /// `position`. If such entries were removed first, a crash could leave a gap between the snapshot
  /// and the log.
  func restartReclaimingSpace(after position: LogPosition) throws(LogError) {
    do throws(LogError) {
      return try restart(after: position)
    } catch {
      guard error.shortage != nil else { throw error }
    }
    if segments.count > 1, segments[0].highestIndex <= position.index { dropOldest() }
    do {
      while let job = nextCleanupJob() {
        try job.carryOut(on: files)
        ended(job, isDone: true)
      }
    } catch {
      throw LogError(error)
    }
    try restart(after: position)
  }

  func dropOldest() {
    let oldest = segments.removeFirst()
    spares.retire(segment: oldest.path, size: oldest.size)
  }
}

extension SegmentHeader {
  /// Turns a preallocated spare file into a log segment: writes and syncs `header`, and only then
  /// renames the file.
  static func install<Files: FileSystem>(
    _ header: SegmentHeader, in files: Files, spare: String
  ) throws(FileSystemError) -> Files.File {
    let file = try files.open(spare)
    try file.write(header.encodedTwice()[...], at: 0)
    try file.sync()
    try files.rename(spare, to: OnDiskFormat.segmentPath(header.sequence))
    try files.syncDirectory(OnDiskFormat.logDirectory)
    return file
  }
}
