internal import BinaryCodec

/// Stores a small value as two checksummed copies in two sectors of one file. Used for the disk
/// identity and the hard state.
///
///     magic u32 | version u16 | length u16 | generation u64 | value | zeros | sector crc u32
struct MirroredSectors {
  static let fileSize = 2 * OnDiskFormat.sectorSize
  private static let headerSize = 16

  struct DecodedSector: Equatable {
    /// Incremented on every write, to identify the newer copy.
    let generation: UInt64
    let value: [UInt8]
  }

  let magic: UInt32
  let path: String

  func encode(_ value: [UInt8], generation: UInt64) -> [UInt8] {
    precondition(value.count <= OnDiskFormat.sectorSize - Self.headerSize - 4, "\(path): too long")
    var writer = ByteWriter(capacity: OnDiskFormat.sectorSize)
    writer.write(magic)
    writer.write(UInt16(OnDiskFormat.version))
    writer.write(UInt16(value.count))
    writer.write(generation)
    writer.write(raw: value)
    let padding = OnDiskFormat.sectorSize - 4 - writer.count
    writer.write(raw: [UInt8](repeating: 0, count: padding))
    writer.write(Checksum.crc32c(writer.bytes))
    return writer.bytes
  }

  /// Writes and syncs the two copies one after the other. A crash leaves at least one intact, and
  /// afterwards the value survives a single corrupt sector.
  func write(
    _ value: [UInt8], generation: UInt64, to file: some StoredFile, first: Int = 0
  ) throws(FileSystemError) {
    let sector = encode(value, generation: generation)
    for slot in [first, 1 - first] {
      try file.write(sector[...], at: slot * OnDiskFormat.sectorSize)
      try file.sync()
    }
  }

  /// Rewrites and syncs each intact copy of the value, one at a time. A copy that was just read is
  /// not necessarily on disk: it may exist only in the page cache if the previous process died
  /// before syncing or its sync failed.
  func makeDurable(_ copies: [DecodedSector?], in file: some StoredFile) throws(FileSystemError) {
    for (slot, copy) in copies.enumerated() {
      guard let copy else { continue }
      let sector = encode(copy.value, generation: copy.generation)
      try file.write(sector[...], at: slot * OnDiskFormat.sectorSize)
      try file.sync()
    }
  }

  /// Reads both copies of the value. An element is nil if that copy is corrupt or missing.
  func read(_ file: some StoredFile) throws(LogError) -> [DecodedSector?] {
    var copies: [DecodedSector?] = []
    for slot in 0..<2 {
      copies.append(try decode(readSector(file, slot)))
    }
    return copies
  }

  // Returns no bytes on a read error, so that this copy counts as corrupt and the other copy can
  // still be used.
  private func readSector(_ file: some StoredFile, _ slot: Int) -> [UInt8] {
    (try? file.read(OnDiskFormat.sectorSize, at: slot * OnDiskFormat.sectorSize)) ?? []
  }

  private func decode(_ sector: [UInt8]) throws(LogError) -> DecodedSector? {
    guard sector.count == OnDiskFormat.sectorSize,
      ByteReader.littleEndian32(sector[..<4]) == magic,
      ByteReader.littleEndian32(sector.suffix(4)) == Checksum.crc32c(sector.dropLast(4))
    else { return nil }
    var reader = ByteReader(sector.dropFirst(4))
    guard let version = try? reader.readUInt16(), let length = try? reader.readUInt16(),
      let generation = try? reader.readUInt64()
    else { return nil }
    guard Int(version) == OnDiskFormat.version else {
      throw .unsupportedVersion(
        path: path, found: Int(version), supported: OnDiskFormat.version)
    }
    guard let value = try? reader.readRaw(Int(length)) else { return nil }
    return DecodedSector(generation: generation, value: Array(value))
  }
}
