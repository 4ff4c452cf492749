internal import BinaryCodec
internal import RaftTypes

/// The snapshot file format.
///
///     header:  magic u32 | version u16 | zero u16 | length u32 | descriptor | crc u32
///     chunk:   raw length u32 | stored length u32 | crc u32 | LZ4 frame
///     trailer: 0 u32 | chunks u64 | raw bytes u64 | crc of all raw bytes u32 | crc u32
///     tail:    zeros up to the next sector, then a copy of the header
///
/// Each CRC is seeded with the previous one, so missing, duplicated or reordered chunks are
/// detected and the last CRC covers the file. Data is always split into chunks of
/// `Limits.snapshotChunk` bytes, so equal states produce identical files. The header is stored
/// twice because it holds the membership, which a node that lost its state needs to find its peers.
enum SnapshotFileFormat {
  static let magic: UInt32 = 0x504e_5351  // "QSNP"
  static let headerPrefix = 12
  static let chunkPrefix = 12
  static let trailerSize = 28
  /// The maximum compressed size of a chunk in bytes: LZ4's worst case plus the frame header and
  /// checksum, rounded up.
  static let storedLimit = Limits.snapshotChunk + (4 << 10)

  static func header(_ snapshot: SnapshotDescriptor) -> [UInt8] {
    var inner = ByteWriter()
    MembershipFormat.write(snapshot, to: &inner)
    precondition(inner.count <= Limits.snapshotHeader, "snapshot descriptor of \(inner.count)")
    var writer = ByteWriter()
    writer.write(magic)
    writer.write(UInt16(OnDiskFormat.version))
    writer.write(UInt16(0))
    writer.write(sized: inner.bytes)
    writer.write(Checksum.crc32c(writer.bytes))
    return writer.bytes
  }

  /// Compresses and frames one chunk, chaining its checksum from `previous`.
  static func chunk(
    _ raw: Bytes, previous: UInt32, level: LZ4.CompressionLevel = .full
  ) -> (bytes: [UInt8], checksum: UInt32) {
    let frame = LZ4.compressFrame(raw, level)
    var writer = ByteWriter(capacity: chunkPrefix + frame.count)
    writer.write(UInt32(raw.count))
    writer.write(UInt32(frame.count))
    let checksum = Checksum.crc32c(
      frame, seed: Checksum.crc32c(writer.bytes, seed: previous))
    writer.write(checksum)
    writer.write(raw: frame)
    return (writer.bytes, checksum)
  }

  static func trailer(_ totals: SnapshotTrailerTotals, previous: UInt32) -> [UInt8] {
    var writer = ByteWriter(capacity: trailerSize)
    writer.write(UInt32(0))
    writer.write(totals.chunks)
    writer.write(totals.rawBytes)
    writer.write(totals.rawChecksum)
    writer.write(Checksum.crc32c(writer.bytes, seed: previous))
    return writer.bytes
  }

  /// The padding and header copy that follow a trailer ending at offset `end`.
  static func tail(after end: Int, header: [UInt8]) -> [UInt8] {
    [UInt8](repeating: 0, count: OnDiskFormat.sectorBoundary(from: end) - end) + header
  }

  /// Durably rewrites the padding and the second header, which follow offset `end`. The file is
  /// truncated first, because an unreadable sector cannot be partially overwritten. Truncation
  /// removes the old second header, so the caller must ensure that the first header is already
  /// durable.
  static func writeTail(
    header: [UInt8], after end: Int, to file: some StoredFile
  ) throws(FileSystemError) {
    try file.truncate(to: end)
    try file.write(tail(after: end, header: header)[...], at: end)
    try file.sync()
  }

  static func path(_ position: LogPosition) -> String {
    "snapshots/snapshot-\(position.index.number)-\(position.term.number)"
  }

  private static let receivingPrefix = "receiving-"

  static func receivingPath(_ position: LogPosition, size: Int) -> String {
    "snapshots/\(receivingPrefix)\(position.index.number)-\(position.term.number)-\(size)"
  }

  /// Parses the log index from the file name of a partially received snapshot. Returns nil for any
  /// other file.
  static func receivingIndex(name: String) -> LogIndex? {
    let parts = name.split(separator: "-", omittingEmptySubsequences: false)
    guard parts.count == 4, name.hasPrefix(receivingPrefix) else { return nil }
    return OnDiskFormat.canonicalNumber(parts[1]).map(LogIndex.init)
  }

  /// The parsed file name of a completed snapshot.
  struct FileName: Equatable {
    let position: LogPosition
    /// Whether the snapshot's state was found to be incorrect, even if its checksums match. Only
    /// the name and header of such a file are used; it is never restored.
    let isQuarantined: Bool

    var path: String {
      isQuarantined
        ? SnapshotFileFormat.quarantinedPath(position) : SnapshotFileFormat.path(position)
    }

    init?(_ name: String) {
      let parts = name.split(separator: "-", omittingEmptySubsequences: false)
      guard parts.count == 3, ["snapshot", "condemned"].contains(parts[0]),
        let index = OnDiskFormat.canonicalNumber(parts[1]),
        let term = OnDiskFormat.canonicalNumber(parts[2])
      else { return nil }
      position = LogPosition(term: Term(term), index: LogIndex(index))
      isQuarantined = parts[0] == "condemned"
    }
  }

  static func quarantinedPath(_ position: LogPosition) -> String {
    "snapshots/condemned-\(position.index.number)-\(position.term.number)"
  }

  /// Parses the log position from a snapshot's file name. Returns nil for incomplete or quarantined
  /// snapshots and for other files.
  static func position(name: String) -> LogPosition? {
    FileName(name).flatMap { $0.isQuarantined ? nil : $0.position }
  }
}

/// The totals stored in a snapshot's trailer.
struct SnapshotTrailerTotals: Equatable {
  var chunks: UInt64 = 0
  var rawBytes: UInt64 = 0
  var rawChecksum: UInt32 = 0

  mutating func add(_ raw: Bytes) {
    chunks += 1
    rawBytes += UInt64(raw.count)
    rawChecksum = Checksum.crc32c(raw, seed: rawChecksum)
  }
}
