internal import BinaryCodec
package import RaftTypes

/// Stores the commit index at a clean shutdown. After a restart, the node can then apply its log
/// without waiting for a leader, and can tell when it has caught up with the state it last served.
package struct CleanShutdownRecord: Hashable, Sendable {
  /// The disk incarnation (the ID under which the cluster knows this disk) at shutdown. If it or
  /// `logEnd` differs at the next start, the data directory was modified after the shutdown.
  /// Disaster recovery can do that, as can an older release that ignores this record.
  package let incarnation: DiskIncarnation
  package let logEnd: LogPosition
  /// The commit index at shutdown. The node has served no state newer than this index.
  package let commit: LogIndex

  private static let file = ChecksummedFile(
    name: OnDiskFormat.shutdownFile, maxFileSize: OnDiskFormat.sectorSize)

  package init(incarnation: DiskIncarnation, logEnd: LogPosition, commit: LogIndex) {
    self.incarnation = incarnation
    self.logEnd = logEnd
    self.commit = commit
  }

  /// Writes the record to the data directory and syncs it to disk.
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
    let record = read(from: files)
    try file.remove(from: files)
    return record
  }

  static func read(from files: some FileSystem) -> CleanShutdownRecord? {
    (try? file.read(files)).flatMap { try? decode($0) }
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
