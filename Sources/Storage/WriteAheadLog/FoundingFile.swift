package import BinaryCodec

/// What a founder has promised before its directory is formatted: opaque bytes and their checksum.
package enum FoundingFile {
  private static let file = ChecksummedFile(
    name: OnDiskFormat.foundingFile, limit: Limits.foundingFile)

  /// Nil if the file is missing or corrupt. Either way the founder is then on a new disk.
  package static func read(_ files: some FileSystem) throws(LogFault) -> Bytes? {
    try file.read(files)
  }

  /// Durable when it returns.
  package static func write(_ bytes: Bytes, to files: some FileSystem) throws(LogFault) {
    try file.write(bytes, to: files)
  }

  /// Durable when it returns.
  package static func remove(from files: some FileSystem) throws(LogFault) {
    try file.remove(from: files)
  }
}
