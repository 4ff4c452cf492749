internal import BinaryCodec
package import RaftTypes

/// What a node records when it stops cleanly, so that its next start can apply the log without a
/// leader and knows when it has reached the state that it last served.
package struct CleanShutdown: Hashable, Sendable {
  /// With `logEnd`, these show whether anything has changed the directory since: a recovery, or an
  /// earlier release, which leaves the record in place.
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
  package func write(to files: some FileSystem) throws(LogFault) {
    var writer = ByteWriter()
    for number in [incarnation.number, logEnd.term.number, logEnd.index.number, commit.number] {
      writer.write(number)
    }
    try Self.file.write(writer.bytes[...], to: files)
  }

  /// Reads the record and removes it durably, so that a later crash cannot pass for a clean stop.
  ///
  /// - Returns: nil if there is none, or it is unreadable. That is always safe: the node then waits
  ///   for a leader, as after a crash.
  package static func take(from files: some FileSystem) throws(LogFault) -> CleanShutdown? {
    let bytes = try? file.read(files)
    try file.remove(from: files)
    return bytes.flatMap { try? decode($0) }
  }

  private static func decode(_ bytes: Bytes) throws(DecodingFault) -> CleanShutdown {
    var reader = ByteReader(bytes)
    let record = CleanShutdown(
      incarnation: DiskIncarnation(try reader.readUInt64()),
      logEnd: LogPosition(
        term: Term(try reader.readUInt64()), index: LogIndex(try reader.readUInt64())),
      commit: LogIndex(try reader.readUInt64()))
    try reader.finish()
    return record
  }
}
