internal import BinaryCodec
internal import RaftTypes

/// The 64-byte header of a log record. It is written twice, in different sectors: before and after
/// the body.
///
/// Decoding guarantees that the lengths are within `Limits`, that the record has at least one
/// entry, and that the uncompressed body is large enough for the stated number of entries.
struct RecordHeader: Equatable {
  enum RecordType: UInt8 {
    /// Appends entries from index `first`, replacing any existing log suffix from that index.
    case append = 1
    /// Replaces corrupt entries at the same positions, without truncating the log.
    case repair = 2
  }
  enum BodyCompression: UInt8 {
    case raw = 1
    case lz4 = 2
  }
  /// The first four bytes of a record header. They distinguish the primary header before the body
  /// from the redundant copy after it.
  enum MagicNumber: UInt32 {
    case head = 0x4345_5251  // "QREC"
    case copy = 0x5950_4351  // "QCPY"
  }

  let kind: RecordType
  let encoding: BodyCompression
  /// The segment's sequence number, which distinguishes new records from stale ones in a recycled
  /// file.
  let sequence: UInt64
  /// All entries in a record have this term and consecutive indexes.
  let term: Term
  let first: LogIndex
  let count: Int
  /// The record's offset in the segment, used to detect misdirected writes.
  let offset: Int
  /// The offset up to which the segment was synced when the record was written.
  let durable: Int
  /// The body's size on disk in bytes. `raw` is its uncompressed size.
  let stored: Int
  let raw: Int
  /// Checksum of the record before this one.
  let previous: UInt32
  /// The CRC-32C of the header fields and the stored body, seeded with `previous`.
  var checksum: UInt32 = 0

  var last: LogIndex { LogIndex(first.number + UInt64(count) - 1) }
  var copyOffset: Int { OnDiskFormat.copyOffset(head: offset, stored: stored) }
  var end: Int { OnDiskFormat.nextRecord(head: offset, stored: stored) }

  /// The offset of the checksum, after all fields that it covers.
  private static let checksumOffset = 56

  /// Encodes this header into the 64 bytes of `block`.
  func write(for magic: MagicNumber, over block: UnsafeMutableRawBufferPointer) {
    precondition(
      block.count == OnDiskFormat.recordHeaderSize, "RecordHeader: \(block.count) bytes")
    var offset = 0
    func write<Field: FixedWidthInteger & BitwiseCopyable>(_ field: Field) {
      block.storeBytes(of: field.littleEndian, toByteOffset: offset, as: Field.self)
      offset += MemoryLayout<Field>.size
    }
    write(magic.rawValue)
    write(UInt8(OnDiskFormat.version))
    write(kind.rawValue)
    write(encoding.rawValue)
    write(UInt8(0))
    write(sequence)
    write(term.number)
    write(first.number)
    write(UInt32(self.offset))
    write(UInt32(durable))
    write(UInt32(count))
    write(UInt32(stored))
    write(UInt32(raw))
    write(previous)
    write(checksum)
    write(Checksum.crc32c(UnsafeRawBufferPointer(rebasing: block[..<offset])))
  }

  /// Computes the record checksum over `body` and the fields that both header copies share.
  func checksum(over body: UnsafeRawBufferPointer) -> UInt32 {
    withUnsafeTemporaryAllocation(byteCount: OnDiskFormat.recordHeaderSize, alignment: 8) { block in
      write(for: .head, over: block)
      let fields = UnsafeRawBufferPointer(rebasing: block[4..<Self.checksumOffset])
      return Checksum.crc32c(body, seed: Checksum.crc32c(fields, seed: previous))
    }
  }

  /// Decodes the header at the start of `bytes`. Returns nil if it is incomplete, or its magic
  /// number or checksum is wrong.
  static func decode(
    _ magic: MagicNumber, in bytes: Bytes
  ) throws(BinaryDecodingError) -> RecordHeader? {
    guard bytes.count >= OnDiskFormat.recordHeaderSize,
      bytes.first == UInt8(truncatingIfNeeded: magic.rawValue)
    else { return nil }
    let block = bytes.prefix(OnDiskFormat.recordHeaderSize)
    var reader = ByteReader(block)
    guard try reader.readUInt32() == magic.rawValue,
      ByteReader.littleEndian32(block.suffix(4)) == Checksum.crc32c(block.dropLast(4))
    else { return nil }
    let version = try reader.readUInt8()
    guard version == OnDiskFormat.version else {
      throw .unknown("record version", value: UInt64(version))
    }
    return try fields(from: &reader)
  }

  private static func fields(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> RecordHeader {
    let kindCode = try reader.readUInt8()
    let encodingCode = try reader.readUInt8()
    guard let kind = RecordType(rawValue: kindCode) else {
      throw .unknown("record kind", value: UInt64(kindCode))
    }
    guard let encoding = BodyCompression(rawValue: encodingCode), try reader.readUInt8() == 0 else {
      throw .unknown("record encoding", value: UInt64(encodingCode))
    }
    let sequence = try reader.readUInt64()
    let term = Term(try reader.readUInt64())
    let first = LogIndex(try reader.readUInt64())
    let offset = Int(try reader.readUInt32())
    let durable = Int(try reader.readUInt32())
    let count = Int(try reader.readUInt32())
    let stored = Int(try reader.readUInt32())
    let raw = Int(try reader.readUInt32())
    let header = RecordHeader(
      kind: kind, encoding: encoding, sequence: sequence, term: term, first: first, count: count,
      offset: offset, durable: durable, stored: stored, raw: raw,
      previous: try reader.readUInt32(), checksum: try reader.readUInt32())
    guard header.isWellFormed else { throw .inconsistent("record identity \(header)") }
    return header
  }

  private var isWellFormed: Bool {
    count >= 1 && raw <= Limits.maxRawRecordBytes && raw >= count * RecordBody.minEntrySize
      && (encoding == .raw ? stored == raw : stored > 0 && stored < raw)
      && first.number >= 1 && first.number <= UInt64.max - UInt64(count)
  }
}

extension ByteReader {
  /// Decodes the first four bytes as a little-endian integer. Returns nil if there are fewer than
  /// four.
  static func littleEndian32(_ bytes: Bytes) -> UInt32? {
    var reader = ByteReader(bytes)
    return try? reader.readUInt32()
  }
}
