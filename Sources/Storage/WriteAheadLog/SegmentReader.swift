internal import RaftTypes

/// Loads a segment file into memory, tolerating unreadable sectors.
struct SegmentReader {
  let path: String
  let header: SegmentHeader
  let bytes: [UInt8]
  /// Offsets of sectors that the disk could not read; `bytes` holds zeros there.
  let unreadable: [Int]

  /// Reads only the segment header. Throws if it is corrupt, belongs to another disk, or the file
  /// is truncated.
  static func header<Files: FileSystem>(
    _ files: Files, _ sequence: UInt64, _ identity: DiskIdentity
  ) throws(LogError) -> SegmentHeader {
    let path = OnDiskFormat.segmentPath(sequence)
    let length = OnDiskFormat.segmentHeaderCopy + OnDiskFormat.segmentHeaderSize
    let size: Int
    let bytes: [UInt8]
    do {
      let file = try files.open(path)
      size = try file.size()
      (bytes, _) = try read(file, min(length, size))
    } catch {
      throw LogError(error)
    }
    guard let header = try SegmentHeader.decode(in: bytes, path: path) else {
      throw .damaged(
        CorruptionReport(path: path, offset: 0, finding: "both copies of the header are corrupt"))
    }
    guard header.disk.isSameDisk(as: identity) else {
      throw .foreign(path: path, found: "\(header.disk)", expected: "\(identity)")
    }
    guard header.sequence == sequence else {
      throw .damaged(
        CorruptionReport(
          path: path, offset: 0,
          finding: "the file name does not match its header, which says segment \(header.sequence)")
      )
    }
    guard size >= header.size else {
      throw .damaged(
        CorruptionReport(
          path: path, offset: size,
          finding: "the file is truncated by \(header.size - size) bytes"))
    }
    return header
  }

  init<Files: FileSystem>(
    _ files: Files, _ header: SegmentHeader
  ) throws(LogError) {
    var buffer: [UInt8] = []
    try self.init(files, header, reusing: &buffer)
  }

  /// - Parameter buffer: the buffer of a previously read segment. Its storage is reused, and it is
  ///   left empty.
  init<Files: FileSystem>(
    _ files: Files, _ header: SegmentHeader, reusing buffer: inout [UInt8]
  ) throws(LogError) {
    path = OnDiskFormat.segmentPath(header.sequence)
    self.header = header
    var memory: [UInt8] = []
    swap(&memory, &buffer)
    do {
      let file = try files.open(path)
      (bytes, unreadable) = try Self.read(file, header.size, into: consume memory)
    } catch {
      throw LogError(error)
    }
  }

  /// Reads `count` bytes at offset `start`, continuing past unreadable sectors.
  /// - Returns: the bytes, with unreadable sectors zero-filled, and the offsets of those sectors.
  static func read(
    _ file: some StoredFile, _ count: Int, at start: Int = 0, into memory: consuming [UInt8] = []
  ) throws(FileSystemError) -> ([UInt8], [Int]) {
    if (try? file.read(count, at: start, into: &memory)) != nil, memory.count == count {
      return (memory, [])
    }
    var bytes: [UInt8] = []
    var unreadable: [Int] = []
    bytes.reserveCapacity(count)
    var offset = start
    while offset < start + count {
      let sector = offset / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize
      let length = min(sector + OnDiskFormat.sectorSize, start + count) - offset
      do {
        let read = try file.read(length, at: offset)
        bytes.append(contentsOf: read)
        bytes.append(contentsOf: repeatElement(0, count: length - read.count))
      } catch {
        guard case .io = error else { throw error }
        unreadable.append(sector)
        bytes.append(contentsOf: repeatElement(0, count: length))
      }
      offset += length
    }
    return (bytes, unreadable)
  }

  func scanner() -> SegmentScanner {
    SegmentScanner(
      bytes: bytes, sequence: header.sequence, previous: header.previous, path: path)
  }
}
