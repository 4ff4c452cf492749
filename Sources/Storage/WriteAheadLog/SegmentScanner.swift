internal import BinaryCodec

/// A record with at least one intact header copy.
struct ScannedRecord: Equatable {
  let header: RecordHeader
  /// The body as stored; nil when its checksum is wrong.
  let body: Bytes?
  let headIsValid: Bool
  let copyIsValid: Bool
}

/// Finds the records of one segment, which may be damaged anywhere.
struct SegmentScanner<Files: FileSystem> {
  /// What follows the last record.
  enum Tail: Equatable {
    /// Zeros, or stale records of a recycled file.
    case empty
    /// Record headers of this segment, which indicate a torn write.
    case torn
    /// The intact header at `proof` was written after the data at `position` had been synced. That
    /// data is therefore corrupt, not torn.
    case corrupt(proof: Int)
  }

  private var reader: SegmentReader<Files>
  /// The offset of the next record.
  private(set) var position: Int
  /// Checksum of the record before `position`.
  private(set) var chain: UInt32
  /// Whether to keep the bytes for `lastBatch`.
  var keepsLastBatch = false
  private var batchStart: Int

  var header: SegmentHeader { reader.header }
  var path: String { reader.path }
  /// Offsets of the sectors that could not be read so far, ascending.
  var unreadable: [Int] { reader.unreadable }

  /// - Parameter start: The `position` and `chain` of an earlier scan, to continue it.
  init(
    _ files: Files, _ header: SegmentHeader, from start: (position: Int, chain: UInt32)? = nil
  ) throws(LogError) {
    reader = try SegmentReader(files, header, from: start?.position ?? 0)
    (position, chain) = start ?? (OnDiskFormat.firstRecord, header.previous)
    batchStart = position
  }

  /// Returns the next record, or nil if there is none. A record counts only if its header contains
  /// the checksum of the preceding record.
  mutating func next() throws(LogError) -> ScannedRecord? {
    reader.release(before: keepsLastBatch ? batchStart : position)
    guard let scanned = try record(at: position) else { return nil }
    batchStart = max(batchStart, min(scanned.header.durable, position))
    position = scanned.header.end
    chain = scanned.header.checksum
    return scanned
  }

  /// The bytes of the records that no later header proves to be synced, exactly as they were
  /// scanned. They end at `position`.
  mutating func lastBatch() throws(LogError) -> Bytes {
    precondition(keepsLastBatch, "SegmentScanner: the last batch was not kept")
    return batchStart == position ? [] : try reader.bytes(batchStart..<position)
  }

  /// Searches past the last record for intact record headers, to tell unused space from a torn
  /// write or corruption. Call it after `next` has returned nil.
  mutating func tail() throws(LogError) -> Tail {
    var tail = Tail.empty
    let first = position / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize
    let candidates: [(RecordHeader.MagicNumber, Int)] = [
      (.copy, 0), (.head, OnDiskFormat.recordHeaderSize), (.head, OnDiskFormat.segmentHeaderSize),
    ]
    for sector in stride(from: first, to: header.size, by: OnDiskFormat.sectorSize) {
      for (magic, offset) in candidates where sector + offset >= position {
        guard let found = try decode(magic, at: sector + offset, isSearching: true) else {
          continue
        }
        if found.durable > position { return .corrupt(proof: sector + offset) }
        tail = .torn
      }
    }
    return tail
  }

  private mutating func record(at head: Int) throws(LogError) -> ScannedRecord? {
    let first = try decode(.head, at: head).flatMap { continuesChain($0, head) ? $0 : nil }
    let second =
      if let first { try copy(of: head, at: first.copyOffset) } else { try searchCopy(of: head) }
    guard let header = first ?? second else { return nil }
    // The record's two headers are both intact but differ. This happens if a write failed on a full
    // disk and its retry at the same offset was torn. Use the body's checksum to determine which
    // header is right.
    if let first, let second, first != second {
      if let body = try verifiedBody(second) {
        return ScannedRecord(header: second, body: body, headIsValid: false, copyIsValid: true)
      }
      return ScannedRecord(
        header: first, body: try verifiedBody(first), headIsValid: true, copyIsValid: false)
    }
    return ScannedRecord(
      header: header, body: try verifiedBody(header), headIsValid: first != nil,
      copyIsValid: second != nil)
  }

  private mutating func verifiedBody(_ header: RecordHeader) throws(LogError) -> Bytes? {
    let start = header.offset + OnDiskFormat.recordHeaderSize
    let body = try reader.bytes(start..<start + header.stored)
    let checksum = body.withUnsafeBytes { header.checksum(over: $0) }
    return checksum == header.checksum ? body : nil
  }

  private func continuesChain(_ header: RecordHeader, _ head: Int) -> Bool {
    header.offset == head && header.previous == chain && header.end <= self.header.size
  }

  private mutating func copy(
    of head: Int, at offset: Int, isSearching: Bool = false
  ) throws(LogError) -> RecordHeader? {
    guard let header = try decode(.copy, at: offset, isSearching: isSearching),
      continuesChain(header, head), header.copyOffset == offset
    else { return nil }
    return header
  }

  // Finds the second header of a record whose first header is corrupt. The body length is unknown,
  // so every sector boundary is tried. A client cannot forge a header inside a value, because a
  // valid header must contain the record's offset and the previous record's checksum.
  private mutating func searchCopy(of head: Int) throws(LogError) -> RecordHeader? {
    let first = OnDiskFormat.copyOffset(head: head, stored: 0)
    let last = min(
      header.size, OnDiskFormat.copyOffset(head: head, stored: Limits.maxRawRecordBytes) + 1)
    for offset in stride(from: first, to: last, by: OnDiskFormat.sectorSize) {
      guard try copy(of: head, at: offset, isSearching: true) != nil else { continue }
      return try copy(of: head, at: offset)
    }
    return nil
  }

  /// - Parameter isSearching: If true, reads ahead without buffering the bytes before `offset`.
  private mutating func decode(
    _ magic: RecordHeader.MagicNumber, at offset: Int, isSearching: Bool = false
  ) throws(LogError) -> RecordHeader? {
    let range = offset..<offset + OnDiskFormat.recordHeaderSize
    guard range.upperBound <= header.size else { return nil }
    let block = if isSearching { try reader.peek(range) } else { try reader.bytes(range) }
    do {
      let found = try RecordHeader.decode(magic, in: block)
      return found?.sequence == header.sequence ? found : nil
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
