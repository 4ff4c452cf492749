internal import BinaryCodec
internal import RaftTypes

/// Finds the header of a snapshot file, at its beginning or at its end.
enum SnapshotHeader {
  /// Reads either of the file's two header copies, and returns the decoded descriptor and the
  /// header's raw bytes. If both copies are invalid, throws the error from the copy at the start of
  /// the file.
  static func find(
    in file: some StoredFile, size: Int, path: String
  ) throws(LogError) -> (SnapshotDescriptor, [UInt8]) {
    do throws(LogError) {
      return try read(file, at: 0, path)
    } catch {
      guard let copy = findTail(in: file, size: size, path: path) else { throw error }
      return copy
    }
  }

  /// Parses a header at the start of `bytes`. Returns its descriptor and raw bytes, or nil if it is
  /// invalid.
  static func parse(_ bytes: Bytes) -> (SnapshotDescriptor, [UInt8])? {
    guard
      let length = try? descriptorLength(Array(bytes.prefix(SnapshotFileFormat.headerPrefix)), "")
    else { return nil }
    let header = bytes.prefix(SnapshotFileFormat.headerPrefix + length + 4)
    guard header.count == SnapshotFileFormat.headerPrefix + length + 4 else { return nil }
    return try? decode(Array(header), "")
  }

  // Finds the redundant header copy at the end of the file. The copy must start at a sector
  // boundary and end exactly at the end of the file, so client data cannot be mistaken for it.
  private static func findTail(
    in file: some StoredFile, size: Int, path: String
  ) -> (SnapshotDescriptor, [UInt8])? {
    let longest = SnapshotFileFormat.headerPrefix + Limits.snapshotHeader + 4
    let last = (size - 1) / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize
    for offset in stride(from: last, through: max(1, size - longest), by: -OnDiskFormat.sectorSize)
    {
      if let found = try? read(file, at: offset, path), offset + found.1.count == size {
        return found
      }
    }
    return nil
  }

  private static func read(
    _ file: some StoredFile, at offset: Int, _ path: String
  ) throws(LogError) -> (SnapshotDescriptor, [UInt8]) {
    let prefix = try bytes(file, SnapshotFileFormat.headerPrefix, at: offset, path)
    let length = try descriptorLength(prefix, path)
    return try decode(
      bytes(file, SnapshotFileFormat.headerPrefix + length + 4, at: offset, path), path)
  }

  private static func decode(
    _ header: [UInt8], _ path: String
  ) throws(LogError) -> (SnapshotDescriptor, [UInt8]) {
    let checked = header.dropLast(4)
    guard ByteReader.littleEndian32(header.suffix(4)) == Checksum.crc32c(checked) else {
      throw corruptionError(path, 0, "header checksum mismatch")
    }
    // Check the version only after the checksum, so that a corrupt version field is reported as
    // corruption rather than as an unsupported version.
    let version = Int(checked[4]) | Int(checked[5]) << 8
    guard version == OnDiskFormat.version else {
      throw .unsupportedVersion(path: path, found: version, supported: OnDiskFormat.version)
    }
    var reader = ByteReader(checked.dropFirst(SnapshotFileFormat.headerPrefix))
    do {
      let descriptor = try MembershipFormat.readSnapshot(from: &reader)
      try reader.finish()
      return (descriptor, header)
    } catch {
      throw corruptionError(path, SnapshotFileFormat.headerPrefix, "descriptor: \(error)")
    }
  }

  private static func descriptorLength(
    _ prefix: [UInt8], _ path: String
  ) throws(LogError) -> Int {
    var reader = ByteReader(prefix)
    guard let magic = try? reader.readUInt32(), magic == SnapshotFileFormat.magic else {
      throw corruptionError(path, 0, "no snapshot begins here")
    }
    guard (try? reader.readUInt16()) != nil, let zero = try? reader.readUInt16(),
      let length = try? reader.readUInt32()
    else { throw corruptionError(path, 0, "the file is truncated within its header") }
    guard zero == 0, length <= UInt32(Limits.snapshotHeader) else {
      throw corruptionError(
        path, 0, "the header's length is out of bounds, or its reserved field is not zero")
    }
    return Int(length)
  }

  private static func bytes(
    _ file: some StoredFile, _ count: Int, at offset: Int, _ path: String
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
