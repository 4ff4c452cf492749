internal import BinaryCodec

/// A small file in a data directory: a checksum, then opaque bytes.
struct ChecksummedFile {
  let name: String
  /// The maximum file size in bytes. A longer file is only partly read, so it fails its checksum.
  let maxFileSize: Int

  /// Returns the payload, or nil if the file is missing or corrupt.
  /// - Parameter syncing: whether to sync the root directory before trusting the file. The process
  ///   that renamed it into place may have died before the rename was durable.
  func read(_ files: some FileSystem, syncing: Bool = true) throws(LogError) -> Bytes? {
    do throws(FileSystemError) {
      let file = try files.open(name)
      if syncing { try files.syncDirectory("") }
      let bytes = try file.read(min(try file.size(), maxFileSize), at: 0)
      return bytes.count >= 4 && bytes == framed(bytes.dropFirst(4)) ? bytes.dropFirst(4) : nil
    } catch {
      if case .notFound = error { return nil }
      throw LogError(error)
    }
  }

  /// Atomically replaces the file and syncs it to disk.
  func write(_ bytes: Bytes, to files: some FileSystem) throws(LogError) {
    try files.replace(name, with: framed(bytes))
  }

  /// Removes the file, if it exists, and syncs the root directory.
  func remove(from files: some FileSystem) throws(LogError) {
    do throws(FileSystemError) {
      guard try files.exists(name) else { return }
      try files.removeIfExists(name)
      try files.syncDirectory("")
    } catch {
      throw LogError(error)
    }
  }

  func framed(_ bytes: Bytes) -> [UInt8] {
    var writer = ByteWriter()
    writer.write(Checksum.crc32c(bytes))
    writer.write(raw: bytes)
    return writer.bytes
  }
}
