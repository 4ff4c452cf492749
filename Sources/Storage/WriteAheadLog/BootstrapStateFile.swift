package import BinaryCodec

/// Stores a node's progress in bootstrapping a new cluster, before its data directory is formatted.
/// The file contains opaque bytes and a checksum.
package enum BootstrapStateFile {
  private static let file = ChecksummedFile(
    name: OnDiskFormat.foundingFile, maxFileSize: Limits.foundingFile)

  /// Returns nil if the file is missing or corrupt. In both cases the node is treated as having a
  /// new disk.
  package static func read(_ files: some FileSystem) throws(LogError) -> Bytes? {
    try file.read(files)
  }

  /// Atomically replaces the stored bootstrap state and syncs it to disk.
  package static func write(_ bytes: Bytes, to files: some FileSystem) throws(LogError) {
    try file.write(bytes, to: files)
  }

  /// Removes the stored bootstrap state and syncs the directory.
  package static func remove(from files: some FileSystem) throws(LogError) {
    try file.remove(from: files)
  }
}
