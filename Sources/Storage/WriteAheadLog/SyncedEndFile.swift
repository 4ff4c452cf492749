internal import BinaryCodec
internal import RaftTypes

/// Records where the synced log ended at the last clean stop. The log itself cannot show that its
/// last batch was synced, or that there was one.
///
/// Unlike `CleanShutdownRecord`, this stays true whatever happens to later processes, until the log
/// is overwritten at or before that position.
enum SyncedEndFile {
  private static let file = ChecksummedFile(
    name: OnDiskFormat.syncedEndFile, maxFileSize: OnDiskFormat.sectorSize)

  /// Returns nil if the file is missing or unreadable. The log is then read as after a crash.
  static func read(_ files: some FileSystem) -> LogPosition? {
    guard let bytes = try? file.read(files, syncing: false) else { return nil }
    var reader = ByteReader(bytes)
    return try? LogPosition(term: Term(reader.readUInt64()), index: LogIndex(reader.readUInt64()))
  }

  static func write(_ end: LogPosition, to files: some FileSystem) throws(LogError) {
    var writer = ByteWriter()
    writer.write(end.term.number)
    writer.write(end.index.number)
    try file.write(writer.bytes[...], to: files)
  }
}
