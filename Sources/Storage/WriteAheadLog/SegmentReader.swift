internal import BinaryCodec
internal import RaftTypes

/// Reads a segment file from front to back, tolerating unreadable sectors. It holds only a window
/// of the file, because a whole segment would be most of a small node's memory.
struct SegmentReader<Files: FileSystem> {
  let path: String
  let header: SegmentHeader
  /// Offsets of the sectors that the disk could not read so far, ascending. They read as zeros.
  private(set) var unreadable: [Int] = []
  private let file: Files.File
  /// The file's bytes from `origin` on. Each is read once, so what was verified cannot change.
  private var window: [UInt8] = []
  private var origin: Int
  /// The bytes before this offset are no longer needed.
  private var floor: Int
  /// The latest read, and its offset.
  private var chunk: (bytes: [UInt8], offset: Int) = ([], 0)

  /// The bytes per read. It shrinks with the segment, so that the simulator's small segments also
  /// take several reads.
  private var chunkSize: Int {
    min(Limits.segmentReadBytes, OnDiskFormat.sectorBoundary(from: header.size / 8))
  }

  /// - Parameter start: the offset of the first byte that is needed.
  init(_ files: Files, _ header: SegmentHeader, from start: Int) throws(LogError) {
    path = OnDiskFormat.segmentPath(header.sequence)
    self.header = header
    origin = start / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize
    floor = origin
    do { file = try files.open(path) } catch { throw LogError(error) }
  }

  /// Returns bytes of the segment that have not been released.
  mutating func bytes(_ range: Range<Int>) throws(LogError) -> Bytes {
    if range.upperBound > origin + window.count {
      let released = min(floor - origin, window.count)
      window.removeFirst(released)
      origin += released
    }
    while range.upperBound > origin + window.count {
      try readChunk(at: origin + window.count)
      window += chunk.bytes
    }
    return window[range.lowerBound - origin..<range.upperBound - origin]
  }

  /// Lets the window drop the bytes before `offset`.
  mutating func release(before offset: Int) { floor = max(floor, offset) }

  /// Returns bytes that lie within one sector, without extending the window up to them.
  mutating func peek(_ range: Range<Int>) throws(LogError) -> Bytes {
    if range.upperBound <= origin + window.count { return try bytes(range) }
    if range.lowerBound < chunk.offset || range.upperBound > chunk.offset + chunk.bytes.count {
      try readChunk(at: range.lowerBound / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize)
    }
    return chunk.bytes[range.lowerBound - chunk.offset..<range.upperBound - chunk.offset]
  }

  private mutating func readChunk(at offset: Int) throws(LogError) {
    guard chunk.offset != offset || chunk.bytes.isEmpty else { return }
    var (memory, failed): ([UInt8], [Int]) = ([], [])
    swap(&memory, &chunk.bytes)
    do {
      let count = min(chunkSize, header.size - offset)
      (chunk.bytes, failed) = try Self.read(file, count, at: offset, into: consume memory)
    } catch {
      throw LogError(error)
    }
    chunk.offset = offset
    guard let first = failed.first, let last = failed.last else { return }
    let known = unreadable.filter { first...last ~= $0 }
    unreadable = (unreadable + failed.filter { !known.contains($0) }).sorted()
  }

  /// Reads only the segment header. Throws if it is corrupt, belongs to another disk, or the file
  /// is truncated.
  static func header(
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

  /// Reads `count` bytes at offset `start`, continuing past unreadable sectors.
  /// - Returns: the bytes, with unreadable sectors zero-filled, and the offsets of those sectors.
  private static func read(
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
}
