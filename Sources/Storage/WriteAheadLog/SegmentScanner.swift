internal import BinaryCodec

/// Finds the records in the bytes of one segment, which may be damaged anywhere.
struct SegmentScanner {
  /// A record with at least one intact header copy.
  struct ScannedRecord: Equatable {
    let header: RecordHeader
    /// The body as stored; nil when its checksum is wrong.
    let body: Bytes?
    let headIsValid: Bool
    let copyIsValid: Bool
  }

  /// The segment's bytes, starting at file offset `origin`.
  private let bytes: [UInt8]
  private let origin: Int
  let sequence: UInt64
  let path: String
  /// The offset of the next record.
  private(set) var position = OnDiskFormat.firstRecord
  /// Checksum of the record before `position`.
  private(set) var chain: UInt32

  /// - Parameter previous: the checksum of the previous segment's last record.
  init(bytes: [UInt8], sequence: UInt64, previous: UInt32, path: String) {
    self.bytes = bytes
    origin = 0
    self.sequence = sequence
    self.path = path
    chain = previous
  }

  /// Resumes scanning at file offset `position`, where `bytes` begins. `chain` is the checksum of
  /// the preceding record.
  init(bytes: [UInt8], from position: Int, chain: UInt32, sequence: UInt64, path: String) {
    self.bytes = bytes
    origin = position
    self.position = position
    self.sequence = sequence
    self.path = path
    self.chain = chain
  }

  private var end: Int { origin + bytes.count }

  /// Returns the next record, or nil if there is none. A record counts only if its header contains
  /// the checksum of the preceding record.
  mutating func next() throws(LogError) -> ScannedRecord? {
    guard let scanned = try record(at: position) else { return nil }
    position = scanned.header.end
    chain = scanned.header.checksum
    return scanned
  }

  /// Searches beyond `position` for an intact record header that was written after the data at
  /// `position` had been synced, and returns its offset. Such a header proves that the unreadable
  /// data at `position` is corruption rather than a torn write.
  func evidenceOfDurability() throws(LogError) -> Int? {
    try firstHeaderOffset { $0.durable > position }
  }

  /// Whether record headers of this segment exist beyond `position`, which indicates a torn write.
  func hasTornWrite() throws(LogError) -> Bool {
    try firstHeaderOffset { _ in true } != nil
  }

  private func firstHeaderOffset(
    where condition: (RecordHeader) -> Bool
  ) throws(LogError) -> Int? {
    let first = position / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize
    for sector in stride(from: first, to: end, by: OnDiskFormat.sectorSize) {
      let candidates: [(RecordHeader.MagicNumber, Int)] = [
        (.copy, sector), (.head, sector + OnDiskFormat.recordHeaderSize),
        (.head, sector + OnDiskFormat.segmentHeaderSize),
      ]
      for (magic, offset) in candidates where offset >= position {
        if let header = try decode(magic, at: offset), condition(header) {
          return offset
        }
      }
    }
    return nil
  }

  private func record(at head: Int) throws(LogError) -> ScannedRecord? {
    let first = try decode(.head, at: head).flatMap { continuesChain($0, head) ? $0 : nil }
    let second =
      if let first { try copy(of: head, at: first.copyOffset) } else { try searchCopy(of: head) }
    guard let header = first ?? second else { return nil }
    // The record's two headers are both intact but differ. This happens if a write failed on a full
    // disk and its retry at the same offset was torn. Use the body's checksum to determine which
    // header is right.
    if let first, let second, first != second {
      if let body = verifiedBody(second) {
        return ScannedRecord(header: second, body: body, headIsValid: false, copyIsValid: true)
      }
      return ScannedRecord(
        header: first, body: verifiedBody(first), headIsValid: true, copyIsValid: false)
    }
    return ScannedRecord(
      header: header, body: verifiedBody(header), headIsValid: first != nil,
      copyIsValid: second != nil)
  }

  private func verifiedBody(_ header: RecordHeader) -> Bytes? {
    let start = header.offset + OnDiskFormat.recordHeaderSize - origin
    let body = bytes[start..<start + header.stored]
    let checksum = body.withUnsafeBytes { header.checksum(over: $0) }
    return checksum == header.checksum ? body : nil
  }

  private func continuesChain(_ header: RecordHeader, _ head: Int) -> Bool {
    header.offset == head && header.previous == chain && header.end <= end
  }

  private func copy(of head: Int, at offset: Int) throws(LogError) -> RecordHeader? {
    guard let header = try decode(.copy, at: offset), continuesChain(header, head),
      header.copyOffset == offset
    else { return nil }
    return header
  }

  // Finds the second header of a record whose first header is corrupt. The body length is unknown,
  // so every sector boundary is tried. A client cannot forge a header inside a value, because a
  // valid header must contain the record's offset and the previous record's checksum.
  private func searchCopy(of head: Int) throws(LogError) -> RecordHeader? {
    let first = OnDiskFormat.copyOffset(head: head, stored: 0)
    let last = min(
      end, OnDiskFormat.copyOffset(head: head, stored: Limits.rawRecord) + 1)
    for offset in stride(from: first, to: last, by: OnDiskFormat.sectorSize) {
      if let header = try copy(of: head, at: offset) { return header }
    }
    return nil
  }

  private func decode(
    _ magic: RecordHeader.MagicNumber, at offset: Int
  ) throws(LogError) -> RecordHeader? {
    do {
      let header = try RecordHeader.decode(magic, in: bytes, at: offset - origin)
      return header?.sequence == sequence ? header : nil
    } catch {
      guard case .unknown("record version", let version) = error else {
        throw .damaged(
          CorruptionReport(path: path, offset: offset, finding: "malformed record: \(error)"))
      }
      throw .unsupportedVersion(
        path: path, found: Int(clamping: version), supported: OnDiskFormat.version)
    }
  }
}
