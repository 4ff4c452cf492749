internal import BinaryCodec
internal import Determinism
package import RaftTypes

/// Keeps a running log's files open, notices when the directory no longer has them, and writes
/// them again (decision 94).
///
/// While `loss` is set, nothing may be written to the log. A thrown error means that the
/// directory belongs to something else now, and that the node must stop.
package struct LogFileKeeper<Files: FileSystem> {
  private let log: WriteAheadLog<Files>
  private let directory: (any DirectoryKeeper)?
  private var openFiles = SortedMap<String, (file: Files.File, status: FileStatus)>()
  private var newestOpenSegment: UInt64 = 0
  /// The lost paths, in the order in which to write them.
  private var lost: [String] = []

  package private(set) var loss: FileLoss?
  /// Whether a lost file cannot be copied from its open descriptor, so that `replaceLog` must
  /// rebuild it from the state in memory.
  package private(set) var needsState = false
  /// Whether a log segment, and not only a snapshot, must be rebuilt from memory.
  private var needsEntries = false

  private var files: Files { log.files }

  /// The log's files, in the order in which to rewrite them. The newest segment is first: after a
  /// crash, a log without older segments fails to open, but one without newer ones looks complete.
  private var paths: [String] {
    log.segments.reversed().map(\.path) + [OnDiskFormat.identityFile, OnDiskFormat.hardStateFile]
      + log.snapshots.map(\.path)
  }

  package init(_ log: WriteAheadLog<Files>, directory: (any DirectoryKeeper)?) {
    (self.log, self.directory) = (log, directory)
    updateOpenFiles()
    directory?.cacheSmallFiles()
  }

  package var hasNewSegment: Bool { log.segments.last?.sequence != newestOpenSegment }

  /// Opens the log's new files, and closes those that it has dropped.
  package mutating func updateOpenFiles() {
    let before = openFiles
    openFiles = SortedMap()
    for path in paths { openFiles[path] = before[path] ?? (try? open(path)) }
    newestOpenSegment = log.segments.last?.sequence ?? 0
  }

  private func open(_ path: String) throws(FileSystemError) -> (Files.File, FileStatus) {
    (try files.open(path), try files.status(of: path))
  }

  // MARK: Noticing

  /// Looks for lost files. Other I/O errors are not treated as a loss.
  package mutating func check() throws(LogError) {
    try attempt { keeper in try keeper.findLosses() }
    if loss == nil { directory?.cacheSmallFiles() }
  }

  /// Records that a write met a missing file, which may have left it half done.
  package mutating func writeFailed(at path: String) {
    loss = loss ?? FileLoss(path: path)
    if log.poison.take() != nil { (needsState, needsEntries) = (true, true) }
  }

  private mutating func findLosses() throws {
    var place = try directory?.findLoss()
    // A start needs the snapshots' directory even if it is empty.
    if place == nil, try !files.list("").contains(OnDiskFormat.snapshotDirectory) {
      place = OnDiskFormat.snapshotDirectory
    }
    updateOpenFiles()
    if let place { loss = loss ?? FileLoss(path: place) }
    lost = []
    for path in paths where try !isInPlace(path) {
      lost.append(path)
      loss = loss ?? FileLoss(path: path)
    }
    for index in log.segments.indices where loss == nil {
      log.segments[index].syncedRecordSamples = log.segments[index].syncedRecordSamples.suffix(1)
    }
    if log.spares.forgetMissingFiles(), loss == nil { try removeObsoleteSegments() }
  }

  private mutating func isInPlace(_ path: String) throws -> Bool {
    let (status, kept) = (try files.statusIfExists(of: path), openFiles[path])
    // `kept` is nil for an existing file only if descriptors ran out. Assume that it is unchanged.
    let isSame = status != nil && status?.id == (kept?.status ?? status)?.id
    if path == OnDiskFormat.identityFile || path == OnDiskFormat.hardStateFile {
      return status != nil ? try hasExpectedContents(path) && isSame : false
    }
    if let snapshot = log.snapshots.first(where: { $0.path == path })?.descriptor, !isSame {
      // Not a loss if the node itself replaced the snapshot with a received copy, or quarantined
      // it.
      if let reader = try? SnapshotReader(files, path: path),
        reader.descriptor.cluster == snapshot.cluster, (try? reader.endsWithHeader()) == true
      {
        openFiles[path] = try? open(path)
        return true
      }
      let condemned = SnapshotFileFormat.quarantinedPath(snapshot.position)
      if try files.statusIfExists(of: condemned) != nil { return true }
    }
    let isIntact = status != nil ? try hasExpectedContents(path) : false
    let isTruncated = try kept.map { try $0.file.size() < $0.status.size } ?? !isSame
    guard isTruncated || isOlderCopy(path) || (isSame && !isIntact) else { return isSame }
    needsState = true
    if log.segments.contains(where: { $0.path == path }) { needsEntries = true }
    return false
  }

  /// Whether the segment lacks a record that was synced to it, as after `cp` from a backup. Both
  /// header copies must differ, so that a single bad sector is left to the usual repairs.
  private func isOlderCopy(_ path: String) -> Bool {
    guard let segment = log.segments.first(where: { $0.path == path }),
      let file = openFiles[path]?.file
    else { return false }
    return segment.syncedRecordSamples.contains { record in
      [(RecordHeader.MagicNumber.head, record.offset), (.copy, record.copyOffset)].allSatisfy {
        magic, offset in
        guard let bytes = try? file.read(OnDiskFormat.recordHeaderSize, at: offset) else {
          return false
        }
        return (try? RecordHeader.decode(magic, in: bytes[...])) != record
      }
    }
  }

  /// Whether the file still has the expected identity, hard state or segment header. Detects a file
  /// that was overwritten in place.
  private func hasExpectedContents(_ path: String) throws(LogError) -> Bool {
    do throws(LogError) {
      if path == OnDiskFormat.identityFile {
        var notes: [LogRecoveryDiagnostic] = []
        let found = try IdentityFile.read(files, repairing: false, &notes)
        guard let found, !found.isSameDisk(as: log.identity) else { return found == log.identity }
        throw .foreign(path: path, found: "\(found)", expected: "\(log.identity)")
      }
      if path == OnDiskFormat.hardStateFile {
        let found = try HardStateFile.inspect(files, log.identity).hardState
        return found == log.hardStateFile.hardState
      }
      if let segment = log.segments.first(where: { $0.path == path }) {
        _ = try SegmentReader.header(files, segment.sequence, log.identity)
      }
      return true
    } catch {
      guard case .damaged = error else { throw error }
      return false
    }
  }

  // MARK: Rewriting

  /// Writes one lost file again, or ends the loss if a new check finds none.
  /// - Parameter hardState: A hard state that is waiting to be saved, if any. It must not be older
  ///   than the log.
  /// - Returns: Whether to call this again without waiting for the next check.
  package mutating func rewriteNext(hardState: HardState?) throws(LogError) -> Bool {
    try attempt { keeper in
      try keeper.prepareDirectory()
      guard !keeper.needsState else { return }
      if let path = keeper.lost.first { return try keeper.rewrite(path, hardState) }
      if keeper.log.syncedEnd > .origin {
        try SyncedEndFile.write(keeper.log.syncedEnd, to: keeper.files).sync(on: keeper.files)
      }
      keeper.loss = nil
    } && loss != nil && !needsState
  }

  /// Replaces the snapshots and the log by the node's state in memory.
  /// - Parameter state: Appends the state that `snapshot` describes.
  /// - Parameter entries: All entries after `snapshot`, or nil to keep intact segments.
  /// - Returns: Whether a replacement was needed and succeeded. If so, call `rewriteNext`.
  package mutating func replaceLog(
    by snapshot: SnapshotDescriptor?, _ entries: [Entry]?,
    state: (inout SnapshotWriter<Files>) throws(LogError) -> Void
  ) throws(LogError) -> Bool {
    let base = snapshot?.position ?? .origin
    guard needsState else { return false }
    // The existing segments can stay only if they reach the new snapshot's index.
    let keepsSegments = !needsEntries && snapshot != nil && base.index <= log.durable.index
    guard entries != nil || keepsSegments else { return false }
    return try attempt { keeper in
      try keeper.prepareDirectory()
      let (log, files) = (keeper.log, keeper.files)
      // Delete the hard state first. After a crash midway, the disk then gets a new incarnation,
      // which invalidates its earlier acknowledgments.
      if entries != nil { try WriteAheadLog.forgetPromises(files) }
      let path = SnapshotFileFormat.path(base)
      var kept: [SnapshotFile] = []
      if let snapshot {
        // The snapshot thread may be writing the same snapshot, under the usual temporary name.
        var writer = try SnapshotWriter(files, snapshot, isAlone: true, name: Self.temporary)
        try state(&writer)
        let size = try writer.finish().size
        try files.rename(Self.temporary, to: path)
        try files.syncDirectory(OnDiskFormat.snapshotDirectory)
        kept = [SnapshotFile(descriptor: snapshot, path: path, size: size)]
      }
      // Remove the other snapshots. Startup would consider the log incomplete if it found a newer
      // snapshot that it cannot read.
      for old in log.snapshots where old.path != path { try files.removeIfExists(old.path) }
      try files.syncDirectory(OnDiskFormat.snapshotDirectory)
      (log.snapshots, keeper.openFiles[path]) = (kept, nil)
      if let entries {
        keeper.needsEntries = true
        try log.restart(after: base)
        try log.append(entries)
        try log.sync()
        keeper.needsEntries = false
      }
      keeper.needsState = keeper.needsEntries
      keeper.updateOpenFiles()
    }
  }

  private static var temporary: String { OnDiskFormat.snapshotDirectory + "/rewrite.partial" }

  /// Recreates the directories. Checks for losses first, so that nothing is written to a directory
  /// that now belongs to another node or volume.
  private mutating func prepareDirectory() throws {
    try findLosses()
    try directory?.restore()
    try files.createDirectory(OnDiskFormat.logDirectory)
    try files.createDirectory(OnDiskFormat.snapshotDirectory)
    try files.syncDirectory("")
    try removeObsoleteSegments()
  }

  /// Removes segments that the log has dropped. Startup reads them too, and would fail if one of
  /// them is missing or truncated.
  private func removeObsoleteSegments() throws {
    let live = log.segments.map(\.sequence)
    let all = try files.list(OnDiskFormat.logDirectory).compactMap(OnDiskFormat.segmentSequence)
    for sequence in all.sorted() where !live.contains(sequence) {
      try files.removeIfExists(OnDiskFormat.segmentPath(sequence))
      try files.syncDirectory(OnDiskFormat.logDirectory)
    }
  }

  private mutating func rewrite(_ path: String, _ hardState: HardState?) throws {
    if path == OnDiskFormat.hardStateFile {
      try WriteAheadLog.forgetPromises(files)
      log.hardStateFile = try HardStateFile.renew(
        files, log.identity, hardState ?? log.hardStateFile.hardState)
      openFiles[path] = try? open(path)
      return
    }
    let source = path == OnDiskFormat.identityFile ? nil : openFiles[path]
    // A deleted file keeps its space until it is closed, which must wait for the copy.
    let size = source?.status.size ?? MirroredSectors.fileSize
    if log.snapshots.count == 2, path == log.snapshots[1].path, try files.freeSpace() < size {
      // The older snapshot is only a fallback, and an operator may have deleted it to make room.
      try files.removeIfExists(path)
      log.snapshots.removeLast()
      openFiles[path] = nil
      return
    }
    if try files.freeSpace() < size { log.spares.releaseAllSpace() }
    // The name `identity.partial` would mark the directory as unformatted.
    let partial = path + ".copy.partial"
    defer { try? files.removeIfExists(partial) }
    try files.removeIfExists(partial)
    let file = try files.create(partial)
    if let source {
      try Self.copy(source.file, to: file, count: max(size, source.file.size()), path)
    } else {
      try file.write(IdentityFile.contents(log.identity)[...], at: 0)
    }
    try file.sync()
    let status = try files.status(of: partial)
    try files.rename(partial, to: path)
    try files.syncDirectory(path.split(separator: "/").dropLast().joined(separator: "/"))
    openFiles[path] = (file, status)
    if path == log.segments.last?.path { log.file = file }
  }

  /// Copies a file. Unreadable sectors become zeros, which the usual repairs detect as corruption.
  private static func copy(
    _ source: Files.File, to target: Files.File, count: Int, _ path: String
  ) throws(FileSystemError) {
    for offset in stride(from: 0, to: count, by: Limits.rewriteChunk) {
      let end = min(count, offset + Limits.rewriteChunk)
      let bytes =
        (try? source.read(end - offset, at: offset))
        ?? stride(from: offset, to: end, by: OnDiskFormat.sectorSize).flatMap { start in
          let length = min(OnDiskFormat.sectorSize, end - start)
          return (try? source.read(length, at: start)) ?? [UInt8](repeating: 0, count: length)
        }
      guard bytes.count == end - offset else { throw .notFound(path: path) }
      try target.write(bytes[...], at: offset)
    }
  }

  /// Runs `body`, and returns whether it succeeded. Most errors are only recorded, because stopping
  /// the node would discard what may be the last copy of the data. Retrying is safe, because each
  /// attempt writes new files.
  @discardableResult
  private mutating func attempt(
    _ body: (inout Self) throws -> Void
  ) throws(LogError) -> Bool {
    do {
      try body(&self)
      return true
    } catch {
      if let error = error as? LogError {
        if case .foreign = error { throw error }
        if case .unsupportedVersion = error { throw error }
      }
      let shortage = (error as? FileSystemError)?.shortage ?? (error as? LogError)?.shortage
      if loss != nil, !needsState, shortage == .inodes || shortage == .quota {
        log.spares.releaseAllSpace()
      }
      // `replaceLog` discards whatever its failed write has left.
      let cause: any Error = (needsState ? log.poison.take() : nil) ?? error
      loss?.obstacle = "\(cause)"
      return false
    }
  }
}

/// Files of a running node that something else has deleted, replaced or truncated.
package struct FileLoss: Hashable, Sendable {
  /// The first path that was found lost.
  package let path: String
  /// Why the last attempt to write the files again failed.
  package var obstacle: String?

  package init(path: String) { self.path = path }
}
