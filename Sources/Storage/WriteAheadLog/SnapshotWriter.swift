public import BinaryCodec
public import RaftTypes

/// Writes one snapshot to a temporary file, on a background thread. `finish` gives the file its
/// final name; an abandoned file is removed at the next start.
///
/// Failures throw `.diskFull` or `.file` and remove the partial file. The log is unaffected, and
/// the snapshot can be retried.
public struct SnapshotWriter<Files: FileSystem> {
  private let files: Files
  private let descriptor: SnapshotDescriptor
  private let file: Files.File
  private let path: String
  private let directory: String
  private let partial: String
  private var pending: [UInt8] = []
  private var framer: SnapshotFramer
  private let maxUnsyncedBytes: Int
  private var synced = 0

  /// - Parameter isAlone: whether there is no competing disk I/O, so that each sync may cover more
  ///   bytes.
  /// - Parameter name: the name of a standalone snapshot file to create in the root of `files`, or
  ///   nil for a data directory's snapshot.
  /// - Precondition: the snapshot covers at least the first log entry (pitfall 38).
  public init(
    _ files: Files, _ descriptor: SnapshotDescriptor, isAlone: Bool = false, name: String? = nil
  ) throws(LogError) {
    precondition(descriptor.position.index.number >= 1, "a snapshot of nothing")
    self.files = files
    self.descriptor = descriptor
    maxUnsyncedBytes = isAlone ? Limits.snapshotUnsyncedAtShutdown : Limits.maxUnsyncedSnapshotBytes
    path = name ?? SnapshotFileFormat.path(descriptor.position)
    directory = name == nil ? OnDiskFormat.snapshotDirectory : ""
    partial = path + ".partial"
    framer = SnapshotFramer(descriptor)
    do {
      try files.removeIfExists(partial)
      file = try files.create(partial)
      try file.write(framer.header[...], at: 0)
    } catch {
      throw Self.abandon(files, partial, error)
    }
  }

  /// The number of uncompressed bytes appended so far.
  public var rawBytes: UInt64 { framer.totals.rawBytes + UInt64(pending.count) }

  /// Appends serialized state, in slices of any size.
  public mutating func append(_ bytes: Bytes) throws(LogError) {
    var rest = bytes
    while !rest.isEmpty {
      let run = rest.prefix(Limits.snapshotChunk - pending.count)
      rest = rest.dropFirst(run.count)
      if run.count == Limits.snapshotChunk {
        try writeChunk(run)
      } else {
        pending.append(contentsOf: run)
        if pending.count == Limits.snapshotChunk { try writePending() }
      }
    }
  }

  /// Syncs the file and durably renames it. Pass the result to `WriteAheadLog.adopt`.
  public mutating func finish() throws(LogError) -> SnapshotFile {
    if !pending.isEmpty { try writePending() }
    let (offset, footer) = (framer.size, framer.footer)
    do {
      try file.write(footer[...], at: offset)
      try file.sync()
      try files.rename(partial, to: path)
      try files.syncDirectory(directory)
    } catch {
      throw Self.abandon(files, partial, error)
    }
    return SnapshotFile(descriptor: descriptor, path: path, size: offset + footer.count)
  }

  /// Cancels the snapshot and removes the partial file.
  public consuming func cancel() { try? files.removeIfExists(partial) }

  private mutating func writePending() throws(LogError) {
    let chunk = pending
    pending = []
    try writeChunk(chunk[...])
  }

  private mutating func writeChunk(_ raw: Bytes) throws(LogError) {
    let offset = framer.size
    let chunk = framer.chunk(raw)
    do {
      try file.write(chunk[...], at: offset)
    } catch {
      throw Self.abandon(files, partial, error)
    }
    try syncIfNeeded()
  }

  // Syncs the snapshot incrementally. A single large sync at the end would fill the disk queue and
  // delay the write-ahead log's syncs.
  private mutating func syncIfNeeded() throws(LogError) {
    guard framer.size - synced >= maxUnsyncedBytes else { return }
    synced = framer.size
    do {
      try file.endStep()
    } catch {
      throw Self.abandon(files, partial, error)
    }
  }

  private static func abandon(_ files: Files, _ partial: String, _ error: FileSystemError)
    -> LogError
  {
    try? files.removeIfExists(partial)
    return LogError(error)
  }
}
