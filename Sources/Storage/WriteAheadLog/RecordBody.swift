internal import BinaryCodec
internal import EntryFormat
internal import RaftTypes

/// The body of a record: concatenated entries, optionally LZ4-compressed.
enum RecordBody {
  /// The encoded size in bytes of an entry with an empty payload.
  static let minEntrySize = EntryFormat.headerSize

  /// Decodes the entries of a body whose checksum was verified. The entries do not retain the
  /// segment's buffer. Because the checksum matched, a decoding error means an unsupported format,
  /// not corruption.
  static func decode(
    _ stored: Bytes, as header: RecordHeader
  ) throws(BinaryDecodingError) -> [Entry] {
    let raw: [UInt8]
    switch header.encoding {
    case .raw: raw = Array(stored)
    case .lz4:
      do {
        raw = try LZ4.decompressBlock(stored, length: header.raw, limit: Limits.maxRawRecordBytes)
      } catch {
        throw .inconsistent("record body does not decompress: \(error)")
      }
    }
    var reader = ByteReader(raw)
    var entries: [Entry] = []
    entries.reserveCapacity(header.count)
    for index in header.first.number...header.last.number {
      let entry = try EntryFormat.read(from: &reader)
      guard entry.term == header.term, entry.index.number == index else {
        throw .inconsistent("entry \(entry.position) in the record of \(header.term)#\(index)")
      }
      entries.append(entry)
    }
    try reader.finish()
    return entries
  }
}
