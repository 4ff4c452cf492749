/// Keeps what a `FileSystem` cannot express: the data directory itself, its lock, and the files in
/// it that are not the log's.
package protocol DirectoryKeeper: Sendable {
  /// The path of the directory or its lock, if that is lost. Throws `.foreign` if the directory's
  /// path leads elsewhere, as it does once a volume is unmounted.
  func findLoss() throws(LogError) -> String?
  /// Caches the small files that are not the log's, for `restore`. Called only while nothing is
  /// lost.
  func cacheSmallFiles()
  /// Creates whichever is missing of the directory, the lock and the remembered files.
  func restore() throws
}

extension DirectoryKeeper {
  /// Whether a file should be cached for `restore`. False for the log's files, partial files, and
  /// files that are valid for one process run only.
  package static func isCacheableFile(_ name: String) -> Bool {
    let own = [OnDiskFormat.lockFile, OnDiskFormat.shutdownFile, OnDiskFormat.foundingFile]
    return !(own + OnDiskFormat.nodeDataNames).contains(name) && !name.hasSuffix(".partial")
  }
}
