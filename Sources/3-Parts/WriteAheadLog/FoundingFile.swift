package import BinaryCodec

/// What a founder has promised before its directory is formatted: opaque bytes and their checksum.
package enum FoundingFile {
  /// Nil if the file is missing or corrupt. Either way the founder is then on a new disk.
  package static func read(_ files: some FileSystem) throws(LogFault) -> Bytes? {
    do throws(FileFault) {
      let file = try files.open(OnDiskFormat.foundingFile)
      // The process may have died before the rename was durable.
      try files.syncDirectory("")
      let bytes = try file.read(min(try file.size(), Limits.foundingFile), at: 0)
      return bytes.count >= 4 && bytes == framed(bytes.dropFirst(4)) ? bytes.dropFirst(4) : nil
    } catch {
      if case .notFound = error { return nil }
      throw LogFault(error)
    }
  }

  /// Durable when it returns.
  package static func write(_ bytes: Bytes, to files: some FileSystem) throws(LogFault) {
    try files.replace(OnDiskFormat.foundingFile, with: framed(bytes))
  }

  /// Durable when it returns.
  package static func remove(from files: some FileSystem) throws(LogFault) {
    do throws(FileFault) {
      guard try files.exists(OnDiskFormat.foundingFile) else { return }
      try files.discard(OnDiskFormat.foundingFile)
      try files.syncDirectory("")
    } catch {
      throw LogFault(error)
    }
  }

  private static func framed(_ bytes: Bytes) -> [UInt8] {
    var writer = ByteWriter()
    writer.write(Checksum.crc32c(bytes))
    writer.write(raw: bytes)
    return writer.bytes
  }
}
