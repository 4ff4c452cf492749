internal import BinaryCodec
public import RaftTypes

/// Reads a snapshot file, either as verified, decompressed chunks for restoring state or as file
/// bytes for streaming to a follower. `verify` checks the entire file up front.
public struct SnapshotReader<Files: FileSystem> {
  private let file: Files.File
  /// The path of the snapshot file, relative to the data directory.
  public let path: String
  /// The snapshot's cluster, log position and membership.
  public let descriptor: SnapshotDescriptor
  /// The file length in bytes, excluding the padding and digest that etcd's Snapshot RPC appends.
  public let size: Int
  private let header: [UInt8]
  private let bodyOffset: Int
  private let seed: UInt32
  /// How far `next` has read the file.
  package private(set) var offset: Int
  private var checksum: UInt32
  private var totals = SnapshotTrailerTotals()
  private var isFinished = false

  /// Opens the finished snapshot of `position`. Throws like `init(_:path:)`.
  public init(_ files: Files, snapshot position: LogPosition) throws(LogError) {
    try self.init(files, path: SnapshotFileFormat.path(position))
  }

  /// Opens the file and reads either copy of its header. Throws `.damaged` if both are corrupt.
  public init(_ files: Files, path: String) throws(LogError) {
    let length: Int
    do {
      file = try files.open(path)
      length = try file.size()
    } catch {
      throw LogError(error)
    }
    self.path = path
    let (found, bytes) = try SnapshotHeader.find(in: file, size: length, path: path)
    size = Self.unpaddedSize(of: file, length: length, header: bytes)
    header = bytes
    descriptor = found
    bodyOffset = header.count
    offset = bodyOffset
    seed = Checksum.crc32c(header)
    checksum = seed
  }

  /// Returns the file length without the suffix added for etcdctl, if present. A snapshot
  /// downloaded with etcdctl is padded to a multiple of 512 bytes and ends with a SHA-256 digest,
  /// because etcdctl requires both.
  private static func unpaddedSize(of file: Files.File, length: Int, header: [UInt8]) -> Int {
    let (block, digest) = (512, 32)
    let start = length - digest - (header.count + block - 1) / block * block
    guard length % block == digest, start > 0,
      (try? file.read(header.count, at: start)) == header
    else { return length }
    return start + header.count
  }

  /// Returns the next decompressed chunk, or nil after the last. Throws `.damaged` with the offset
  /// of a corrupt chunk, or of a trailer whose totals do not match.
  public mutating func next() throws(LogError) -> [UInt8]? {
    guard !isFinished else { return nil }
    let prefix = try Self.read(file, path, SnapshotFileFormat.chunkPrefix, at: offset)
    guard ByteReader.littleEndian32(prefix[..<4]) != 0 else {
      try readTrailer()
      return nil
    }
    let (length, frame) = try readChunk(prefix)
    let raw: [UInt8]
    do {
      raw = try LZ4.decompressFrame(frame[...], limit: Limits.snapshotChunk)
    } catch {
      throw Self.corruptionError(path, offset, "chunk does not decompress: \(error)")
    }
    guard raw.count == length else {
      throw Self.corruptionError(
        path, offset, "chunk has \(raw.count) raw bytes instead of \(length)")
    }
    totals.add(raw[...])
    offset += SnapshotFileFormat.chunkPrefix + frame.count
    return raw
  }

  /// Reads the whole file once and throws `.damaged` if any byte of it is wrong.
  public func verify() throws(LogError) {
    if let corruptOffset = try findCorruptHeaderCopy() {
      throw Self.corruptionError(path, corruptOffset, "one of the two header copies is corrupt")
    }
  }

  /// Whether both header copies are intact. Call only after `next` has returned nil.
  public func hasBothHeaders() throws(LogError) -> Bool {
    precondition(isFinished, "SnapshotReader: \(path) was not read to its end")
    return try corruptHeaderOffset(offset + SnapshotFileFormat.trailerSize) == nil
  }

  /// Whether the file ends with the second copy of its header, which a truncated file does not.
  package func endsWithHeader() throws(LogError) -> Bool {
    guard size >= 2 * header.count else { return false }
    return try fileBytes(header.count, at: size - header.count) == header
  }

  /// Verifies all chunks, throwing `.damaged` on corruption. Returns the offset of a corrupt header
  /// copy, if any.
  func findCorruptHeaderCopy() throws(LogError) -> Int? { try corruptHeaderOffset(try stateEnd()) }

  /// Calls `restore` to load the snapshot, then verifies any chunks that `restore` did not read. If
  /// one of the file's two headers is corrupt, tries to rewrite it. Throws `.damaged` if the state
  /// is corrupt.
  /// - Returns: which header (0 or 1) was corrupt, if any, and whether it was rewritten. A failed
  ///   rewrite is not an error.
  mutating func verifyAndRepair(
    restoring restore: (inout SnapshotReader) throws(LogError) -> Void = { _ in }
  ) throws(LogError) -> (copy: Int, isWritten: Bool)? {
    try restore(&self)
    while try next() != nil {}
    let end = offset + SnapshotFileFormat.trailerSize
    guard let corruptOffset = try corruptHeaderOffset(end) else { return nil }
    do {
      if corruptOffset == 0 {
        try file.write(header[...], at: 0)
        try file.sync()
      } else {
        try SnapshotFileFormat.writeTail(header: header, after: end, to: file)
      }
      return (corruptOffset == 0 ? 0 : 1, true)
    } catch {
      return (corruptOffset == 0 ? 0 : 1, false)
    }
  }

  /// The current file size, which may differ from `size` after a header repair.
  func currentSize() throws(LogError) -> Int {
    do { return try file.size() } catch { throw LogError(error) }
  }

  // Verifies all chunks and returns the end offset of the trailer.
  private func stateEnd() throws(LogError) -> Int {
    var reader = self
    reader.offset = bodyOffset
    reader.checksum = seed
    reader.totals = SnapshotTrailerTotals()
    reader.isFinished = false
    while try reader.next() != nil {}
    return reader.offset + SnapshotFileFormat.trailerSize
  }

  private func corruptHeaderOffset(_ end: Int) throws(LogError) -> Int? {
    do {
      if try file.read(header.count, at: 0) != header { return 0 }
    } catch {
      return 0
    }
    let tail = SnapshotFileFormat.tail(after: end, header: header)
    let isIntact = size == end + tail.count && (try? file.read(tail.count, at: end)) == tail
    return isIntact ? nil : end
  }

  /// Reads up to `count` raw bytes of the file to send to another node. Returns an empty array at
  /// the end of the file. The bytes are not verified here, because the receiver verifies the
  /// complete file.
  public func fileBytes(_ count: Int, at offset: Int) throws(LogError) -> [UInt8] {
    precondition(offset >= 0 && offset <= size, "byte \(offset) of \(size) of \(path)")
    do {
      return try file.read(min(count, size - offset), at: offset)
    } catch {
      throw LogError(error)
    }
  }

  /// Like `fileBytes`, but first verifies the file through the requested range and throws
  /// `.damaged` if it is corrupt. Verification is incremental across calls.
  public mutating func verifiedBytes(_ count: Int, at offset: Int) throws(LogError) -> [UInt8] {
    while !isFinished, self.offset < offset + count, try next() != nil {}
    return try fileBytes(count, at: offset)
  }

  /// Quarantines the snapshots at or after `index` because their state was found to be incorrect.
  /// Recovery then uses an earlier snapshot and the log, or reports the state as lost.
  public static func condemn(_ files: Files, from index: LogIndex) throws(LogError) {
    do {
      for name in try files.list(OnDiskFormat.snapshotDirectory) {
        guard let position = SnapshotFileFormat.position(name: name), position.index >= index else {
          continue
        }
        try files.rename(
          SnapshotFileFormat.path(position), to: SnapshotFileFormat.quarantinedPath(position))
      }
      try files.syncDirectory(OnDiskFormat.snapshotDirectory)
    } catch {
      throw LogError(error)
    }
  }

  private mutating func readChunk(
    _ prefix: [UInt8]
  ) throws(LogError) -> (length: Int, frame: [UInt8]) {
    guard let raw = ByteReader.littleEndian32(prefix[..<4]),
      let stored = ByteReader.littleEndian32(prefix[4..<8]),
      let claimed = ByteReader.littleEndian32(prefix[8...]),
      raw <= UInt32(Limits.snapshotChunk), stored <= UInt32(SnapshotFileFormat.storedLimit)
    else { throw Self.corruptionError(path, offset, "chunk lengths are out of bounds") }
    let start = offset + SnapshotFileFormat.chunkPrefix
    let frame = try Self.read(file, path, Int(stored), at: start)
    let sum = Checksum.crc32c(frame, seed: Checksum.crc32c(prefix[..<8], seed: checksum))
    guard sum == claimed else {
      throw Self.corruptionError(path, offset, "chunk checksum mismatch")
    }
    checksum = sum
    return (Int(raw), frame)
  }

  private mutating func readTrailer() throws(LogError) {
    let trailer = try Self.read(file, path, SnapshotFileFormat.trailerSize, at: offset)
    guard trailer == SnapshotFileFormat.trailer(totals, previous: checksum) else {
      throw Self.corruptionError(path, offset, "the trailer does not match the chunks")
    }
    isFinished = true
  }

  private static func read(
    _ file: Files.File, _ path: String, _ count: Int, at offset: Int
  ) throws(LogError) -> [UInt8] {
    let bytes: [UInt8]
    do {
      bytes = try file.read(count, at: offset)
    } catch {
      throw corruptionError(path, offset, "cannot be read: \(error)")
    }
    guard bytes.count == count else {
      throw corruptionError(path, offset + bytes.count, "the file is truncated")
    }
    return bytes
  }

  private static func corruptionError(_ path: String, _ offset: Int, _ finding: String) -> LogError
  {
    .damaged(CorruptionReport(path: path, offset: offset, finding: finding))
  }
}
