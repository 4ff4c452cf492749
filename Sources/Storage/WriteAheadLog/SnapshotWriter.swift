public import BinaryCodec
public import RaftTypes

/// Writes one snapshot to a file of its own, on a thread of its own. The file gets the snapshot's
/// name in `finish`; an abandoned one is removed at the next start.
///
/// Throws `.diskFull` when there is no room, `.file` otherwise: the partial file is removed then,
/// the log is not affected, and another snapshot may be tried.
public struct SnapshotWriter<Files: FileSystem> {
  private let files: Files
  private let descriptor: SnapshotDescriptor
  private let file: Files.File
  private let path: String
  private let directory: String
  private let partial: String
  private var pending: [UInt8] = []
  private var framer: SnapshotFramer
  private let unsynced: Int
  private var synced = 0

  /// - Parameter isAlone: nothing else uses the disk, so each sync may cover more bytes.
  /// - Parameter name: of a file that is no part of a data directory; it is made in `files` itself.
  /// - Precondition: the snapshot covers at least the genesis; an empty one has no meaning (pitfall
  ///   38).
  public init(
    _ files: Files, _ descriptor: SnapshotDescriptor, isAlone: Bool = false, name: String? = nil
  ) throws(LogFault) {
    precondition(descriptor.position.index.number >= 1, "a snapshot of nothing")
    self.files = files
    self.descriptor = descriptor
    unsynced = isAlone ? Limits.snapshotUnsyncedAlone : Limits.snapshotUnsynced
    path = name ?? SnapshotFormat.path(descriptor.position)
    directory = name == nil ? OnDiskFormat.snapshotDirectory : ""
    partial = path + ".partial"
    framer = SnapshotFramer(descriptor)
    do {
      try files.discard(partial)
      file = try files.create(partial)
      try file.write(framer.header[...], at: 0)
    } catch {
      throw Self.abandon(files, partial, error)
    }
  }

  /// Raw bytes written so far.
  public var rawBytes: UInt64 { framer.totals.rawBytes + UInt64(pending.count) }

  /// Appends raw bytes of the state, as many as the caller has at hand.
  public mutating func append(_ bytes: Bytes) throws(LogFault) {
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

  /// Syncs the file and gives it its name, durably. Hand the result to `WriteAheadLog.adopt`.
  public mutating func finish() throws(LogFault) -> SnapshotFile {
    if !pending.isEmpty { try writePending() }
    let (offset, ending) = (framer.size, framer.ending)
    do {
      try file.write(ending[...], at: offset)
      try file.sync()
      try files.rename(partial, to: path)
      try files.syncDirectory(directory)
    } catch {
      throw Self.abandon(files, partial, error)
    }
    return SnapshotFile(descriptor: descriptor, path: path, size: offset + ending.count)
  }

  /// Gives up: removes what was written.
  public consuming func cancel() { try? files.discard(partial) }

  private mutating func writePending() throws(LogFault) {
    let chunk = pending
    pending = []
    try writeChunk(chunk[...])
  }

  private mutating func writeChunk(_ raw: Bytes) throws(LogFault) {
    let offset = framer.size
    let chunk = framer.chunk(raw)
    do {
      try file.write(chunk[...], at: offset)
    } catch {
      throw Self.abandon(files, partial, error)
    }
    try syncNowAndThen()
  }

  // One sync of the whole file at the end would fill the disk's queue, and the log's syncs would
  // wait.
  private mutating func syncNowAndThen() throws(LogFault) {
    guard framer.size - synced >= unsynced else { return }
    synced = framer.size
    do {
      try file.sync()
    } catch {
      throw Self.abandon(files, partial, error)
    }
  }

  private static func abandon(_ files: Files, _ partial: String, _ fault: FileFault) -> LogFault {
    try? files.discard(partial)
    return LogFault(fault)
  }
}
