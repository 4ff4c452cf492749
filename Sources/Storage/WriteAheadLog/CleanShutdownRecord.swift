internal import BinaryCodec
package import RaftTypes

/// Written on clean shutdown, so that the next start can apply the log without a leader and detect
/// when it has reached the state it last served.
package struct CleanShutdownRecord: Hashable, Sendable {
  /// `incarnation` and `logEnd` detect whether the directory was modified after the shutdown, by a
  /// recovery or by an older release that leaves this record in place.
  package let incarnation: DiskIncarnation
  package let logEnd: LogPosition
  /// Everything up to here is committed, and the node has served no later state.
  package let commit: LogIndex

  private static let file = ChecksummedFile(
    name: OnDiskFormat.shutdownFile, limit: OnDiskFormat.sectorSize)

  package init(incarnation: DiskIncarnation, logEnd: LogPosition, commit: LogIndex) {
    self.incarnation = incarnation
    self.logEnd = logEnd
    self.commit = commit
  }

  /// Durable when it returns.
  package func write(to files: some FileSystem) throws(LogError) {
    var writer = ByteWriter()
    for number in [incarnation.number, logEnd.term.number, logEnd.index.number, commit.number] {
      writer.write(number)
    }
    try Self.file.write(writer.bytes[...], to: files)
  }

  /// Reads the record and durably removes it, so that a later crash is not mistaken for a clean
  /// shutdown.
  ///
  /// - Returns: nil if the record is missing or unreadable. That is always safe: the node then
  ///   waits for a leader, as after a crash.
  package static func take(from files: some FileSystem) throws(LogError) -> CleanShutdownRecord? {
    let bytes = try? file.read(files)
    try file.remove(from: files)
    return bytes.flatMap { try? decode($0) }
  }

  private static func decode(_ bytes: Bytes) throws(BinaryDecodingError) -> CleanShutdownRecord {
    var reader = ByteReader(bytes)
    let record = CleanShutdownRecord(
      incarnation: DiskIncarnation(try reader.readUInt64()),
      logEnd: LogPosition(
        term: Term(try reader.readUInt64()), index: LogIndex(try reader.readUInt64())),
      commit: LogIndex(try reader.readUInt64()))
    try reader.finish()
    return record
  }
}
