internal import BinaryCodec

/// A small file in the root of a data directory: a checksum, then opaque bytes.
struct ChecksummedFile {
  let name: String
  /// Bytes beyond this are not read, so a longer file counts as corrupt.
  let limit: Int

  /// Nil if the file is missing or corrupt.
  func read(_ files: some FileSystem) throws(LogError) -> Bytes? {
    do throws(FileSystemError) {
      let file = try files.open(name)
      // The process may have died before the rename was durable.
      try files.syncDirectory("")
      let bytes = try file.read(min(try file.size(), limit), at: 0)
      return bytes.count >= 4 && bytes == framed(bytes.dropFirst(4)) ? bytes.dropFirst(4) : nil
    } catch {
      if case .notFound = error { return nil }
      throw LogError(error)
    }
  }

  /// Durable when it returns.
  func write(_ bytes: Bytes, to files: some FileSystem) throws(LogError) {
    try files.replace(name, with: framed(bytes))
  }

  /// Durable when it returns.
  func remove(from files: some FileSystem) throws(LogError) {
    do throws(FileSystemError) {
      guard try files.exists(name) else { return }
      try files.removeIfExists(name)
      try files.syncDirectory("")
    } catch {
      throw LogError(error)
    }
  }

  private func framed(_ bytes: Bytes) -> [UInt8] {
    var writer = ByteWriter()
    writer.write(Checksum.crc32c(bytes))
    writer.write(raw: bytes)
    return writer.bytes
  }
}
