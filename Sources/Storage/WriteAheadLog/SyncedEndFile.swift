internal import BinaryCodec
package import RaftTypes

/// Records where the synced log ended when it was last idle, or at a clean stop. The log itself
/// cannot prove that its last batch was synced, or that this batch ever existed.
///
/// Unlike `CleanShutdownRecord`, the record stays valid across restarts and crashes, until the log
/// is overwritten at or before that position.
///
/// The file is overwritten in place, which needs no space, no inode and only one sync. A crash can
/// leave it unreadable. That is safe: the last batch's headers prove that earlier ones were synced.
package struct SyncedEndFile: Sendable {
  private static let file = ChecksummedFile(
    name: OnDiskFormat.syncedEndFile, maxFileSize: OnDiskFormat.sectorSize)

  /// Whether the write created the file, so that its name needs a sync too.
  private let isNew: Bool

  /// Returns nil if the file is missing or unreadable. The log is then read as after a crash.
  package static func read(_ files: some FileSystem) -> LogPosition? {
    guard let bytes = try? file.read(files, syncing: false) else { return nil }
    var reader = ByteReader(bytes)
    return try? LogPosition(term: Term(reader.readUInt64()), index: LogIndex(reader.readUInt64()))
  }

  /// Writes the file without waiting for the disk. It is durable after `sync`.
  static func write(_ end: LogPosition, to files: some FileSystem) throws(LogError) -> Self {
    var writer = ByteWriter()
    writer.write(end.term.number)
    writer.write(end.index.number)
    let bytes = file.framed(writer.bytes[...])
    do throws(FileSystemError) {
      let stored = try files.exists(file.name) ? files.open(file.name) : files.create(file.name)
      // An empty file may be left by a failed write, whose name was never synced.
      let isNew = try stored.size() == 0
      try stored.write(bytes[...], at: 0)
      if try stored.size() > bytes.count { try stored.truncate(to: bytes.count) }
      return Self(isNew: isNew)
    } catch {
      throw LogError(error)
    }
  }

  /// Syncs the file. Safe on any thread: it never creates the file, so it cannot undo a removal by
  /// the log's thread.
  /// - Parameter withName: true to sync the directory even if the file existed.
  package func sync(on files: some FileSystem, withName: Bool = false) throws(LogError) {
    do throws(FileSystemError) {
      try files.open(Self.file.name).sync()
      if isNew || withName { try files.syncDirectory(OnDiskFormat.logDirectory) }
    } catch {
      throw LogError(error)
    }
  }
}
