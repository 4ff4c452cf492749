public import BinaryCodec
public import RaftTypes

/// Repairs a corrupt snapshot file with chunks from other nodes.
///
/// Snapshots of the same position are byte-identical, and chunk checksums are chained. The file is
/// verified from the start, and each invalid header, chunk or trailer is replaced with a peer's
/// bytes from the same offset. Only bytes that match the checksums are written, so the peer's file
/// may itself be corrupt.
///
/// Only invalid bytes are overwritten, and the file counts as corrupt until the end, so it remains
/// repairable after a crash. Known limitation: if the final sync fails, the next attempt may read
/// correct bytes from the page cache, and a power loss brings the corruption back. The scrubber
/// then detects it and the file is repaired again.
public struct SnapshotFileRepairer<Files: FileSystem> {
  /// The result of one verification step.
  public enum Progress: Hashable, Sendable {
    /// The file is valid so far, and more remains to be verified.
    case going
    /// The data at `offset` is corrupt or missing. Fetch it from a peer and pass it to `accept`.
    case missing(offset: Int)
    /// The file is valid through the trailer. Call `finish`.
    case whole
  }

  private let files: Files
  private let file: Files.File
  /// The snapshot's log position, from its file name.
  public let position: LogPosition
  private var header: [UInt8] = []
  private var offset = 0
  private var checksum: UInt32 = 0
  private var totals = SnapshotTrailerTotals()
  private var isComplete = false

  /// The number of bytes to request from a peer: enough for any header, chunk or trailer.
  public static var storedChunkSize: Int {
    SnapshotFileFormat.chunkPrefix + SnapshotFileFormat.storedLimit
  }

  /// Opens the corrupt snapshot for verification from its first byte.
  public init(_ files: Files, _ position: LogPosition) throws(LogError) {
    self.files = files
    self.position = position
    do {
      file = try files.open(SnapshotFileFormat.path(position))
    } catch {
      throw LogError(error)
    }
  }

  /// Reads up to `storedChunkSize` bytes of the local snapshot file for a peer that is repairing
  /// the same snapshot. The bytes are not verified here, because the peer checks them.
  public static func storedChunk(
    _ files: Files, _ position: LogPosition, at offset: Int
  ) throws(LogError) -> [UInt8] {
    do {
      return try files.open(SnapshotFileFormat.path(position)).read(storedChunkSize, at: offset)
    } catch {
      throw LogError(error)
    }
  }

  /// Verifies the next part of the file, stopping at corruption or once `limit` bytes have been
  /// verified.
  public mutating func advance(limit: Int = .max) throws(LogError) -> Progress {
    let end = offset > .max - limit ? .max : offset + limit
    while !isComplete, offset < end {
      // A sector that cannot be read counts as damaged.
      guard let bytes = readLocalElement(), verifyAndAdvance(bytes[...]) != nil else {
        return .missing(offset: offset)
      }
    }
    return isComplete ? .whole : .going
  }

  /// Repairs the file at `offset` with bytes received from a peer. Only the first element in
  /// `bytes` (a header, chunk or trailer) is used, and it is written only if it is valid.
  /// - Returns: whether the bytes were accepted.
  public mutating func accept(_ bytes: Bytes, at offset: Int) throws(LogError) -> Bool {
    guard offset == self.offset, !isComplete, let length = verifyAndAdvance(bytes) else {
      return false
    }
    do {
      try file.write(bytes.prefix(length), at: offset)
    } catch {
      throw LogError(error)
    }
    return true
  }

  /// Rewrites both header copies, syncs the file and verifies it again. Pass the result to
  /// `WriteAheadLog.adopt`.
  /// - Precondition: `advance` returned `.whole`.
  public func finish() throws(LogError) -> SnapshotFile {
    precondition(isComplete, "SnapshotFileRepairer: \(position) is right up to byte \(offset) only")
    do {
      try file.write(header[...], at: 0)
      try file.sync()
      try SnapshotFileFormat.writeTail(header: header, after: offset, to: file)
    } catch {
      throw LogError(error)
    }
    let reader = try SnapshotReader(files, snapshot: position)
    try reader.verify()
    return SnapshotFile(descriptor: reader.descriptor, path: reader.path, size: reader.size)
  }

  var verifiedOffset: Int { offset }

  // Reads the next header, chunk or trailer of the local file. Nil if it is unreadable or
  // malformed.
  private func readLocalElement() -> [UInt8]? {
    if header.isEmpty {
      let size = (try? file.size()) ?? 0
      return try? SnapshotHeader.find(
        in: file, size: size, path: SnapshotFileFormat.path(position)
      ).1
    }
    guard let prefix = try? file.read(SnapshotFileFormat.chunkPrefix, at: offset),
      let length = Self.length(prefix[...])
    else { return nil }
    return try? file.read(length, at: offset)
  }

  /// Verifies the header, chunk or trailer at the start of `bytes` and advances past it.
  /// - Returns: its length, or nil if it is not valid at `offset`.
  private mutating func verifyAndAdvance(_ bytes: Bytes) -> Int? {
    if header.isEmpty { return verifyHeader(bytes) }
    guard let length = Self.length(bytes), length <= bytes.count else { return nil }
    let element = bytes.prefix(length)
    if Self.isTrailer(element) {
      guard Array(element) == SnapshotFileFormat.trailer(totals, previous: checksum) else {
        return nil
      }
      isComplete = true
      offset += length
      return length
    }
    let prefix = element.prefix(8)
    let frame = element.dropFirst(SnapshotFileFormat.chunkPrefix)
    let sum = Checksum.crc32c(frame, seed: Checksum.crc32c(prefix, seed: checksum))
    guard sum == ByteReader.littleEndian32(element.dropFirst(8).prefix(4)),
      let raw = try? LZ4.decompressFrame(frame, limit: Limits.snapshotChunk),
      UInt32(raw.count) == ByteReader.littleEndian32(prefix.prefix(4))
    else { return nil }
    totals.add(raw[...])
    checksum = sum
    offset += length
    return length
  }

  private mutating func verifyHeader(_ bytes: Bytes) -> Int? {
    guard let (found, block) = SnapshotHeader.parse(bytes), found.position == position else {
      return nil
    }
    header = block
    checksum = Checksum.crc32c(block)
    offset = block.count
    return block.count
  }

  private static func isTrailer(_ bytes: Bytes) -> Bool {
    ByteReader.littleEndian32(bytes.prefix(4)) == 0
  }

  // The length of the chunk or trailer that `bytes` begin with.
  private static func length(_ bytes: Bytes) -> Int? {
    if isTrailer(bytes) { return SnapshotFileFormat.trailerSize }
    guard let raw = ByteReader.littleEndian32(bytes.prefix(4)), raw <= Limits.snapshotChunk,
      let stored = ByteReader.littleEndian32(bytes.dropFirst(4).prefix(4)),
      stored <= SnapshotFileFormat.storedLimit
    else { return nil }
    return SnapshotFileFormat.chunkPrefix + Int(stored)
  }
}
