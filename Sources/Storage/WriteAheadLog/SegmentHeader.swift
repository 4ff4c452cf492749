internal import BinaryCodec
internal import RaftTypes

/// The header of a segment file, which identifies the owning disk and links to the previous
/// segment. Two copies are written, in separate sectors, before the file gets its final name.
struct SegmentHeader: Equatable {
  let sequence: UInt64
  let disk: DiskIdentity
  /// The file size at creation. A shorter file has been truncated.
  let size: Int
  /// The position of the last entry before this segment.
  let base: LogPosition
  /// Checksum of the last record before this segment; 0 when there is none.
  let previous: UInt32
  /// Whether a snapshot at `base` replaced the log, making all earlier segments obsolete.
  let isReset: Bool

  private static let magic: UInt32 = 0x4745_5351  // "QSEG"

  func encoded() -> [UInt8] {
    var writer = ByteWriter(capacity: OnDiskFormat.segmentHeaderSize)
    writer.write(Self.magic)
    writer.write(UInt16(OnDiskFormat.version))
    writer.write(UInt16(isReset ? 1 : 0))
    writer.write(sequence)
    disk.write(to: &writer)
    writer.write(UInt64(size))
    writer.write(base.term.number)
    writer.write(base.index.number)
    writer.write(previous)
    let padding = OnDiskFormat.segmentHeaderSize - 4 - writer.count
    writer.write(raw: [UInt8](repeating: 0, count: padding))
    writer.write(Checksum.crc32c(writer.bytes))
    return writer.bytes
  }

  /// Encodes both header copies, each padded to a full sector. Writing only part of a sector would
  /// make the kernel read that sector first, and a recycled segment file may have unreadable
  /// sectors.
  func encodedTwice() -> [UInt8] {
    let header = encoded()
    let sector = header + [UInt8](repeating: 0, count: OnDiskFormat.sectorSize - header.count)
    return sector + sector
  }

  /// Decodes the first intact copy of the segment header. Returns nil if both copies are corrupt.
  static func decode(in bytes: [UInt8], path: String) throws(LogError) -> SegmentHeader? {
    for offset in [0, OnDiskFormat.segmentHeaderCopy] {
      let end = offset + OnDiskFormat.segmentHeaderSize
      guard end <= bytes.count else { continue }
      if let header = try decode(bytes[offset..<end], path: path) { return header }
    }
    return nil
  }

  private static func decode(_ block: Bytes, path: String) throws(LogError) -> SegmentHeader? {
    guard ByteReader.littleEndian32(block.prefix(4)) == magic,
      ByteReader.littleEndian32(block.suffix(4)) == Checksum.crc32c(block.dropLast(4))
    else { return nil }
    var reader = ByteReader(block.dropFirst(4))
    guard let version = try? reader.readUInt16() else { return nil }
    guard Int(version) == OnDiskFormat.version else {
      throw .unsupportedVersion(
        path: path, found: Int(version), supported: OnDiskFormat.version)
    }
    return try? fields(from: &reader)
  }

  private static func fields(from reader: inout ByteReader) throws(BinaryDecodingError)
    -> SegmentHeader
  {
    let flags = try reader.readUInt16()
    let sequence = try reader.readUInt64()
    let disk = try DiskIdentity.read(from: &reader)
    let size = try reader.readUInt64()
    let base = LogPosition(
      term: Term(try reader.readUInt64()), index: LogIndex(try reader.readUInt64()))
    guard flags <= 1, size <= UInt64(UInt32.max) else { throw .inconsistent("segment header") }
    return SegmentHeader(
      sequence: sequence, disk: disk, size: Int(size), base: base,
      previous: try reader.readUInt32(), isReset: flags == 1)
  }
}
