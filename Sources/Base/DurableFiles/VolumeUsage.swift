internal import Glibc

/// What is left on a file system, from statvfs(3).
package struct VolumeUsage: Sendable {
  /// The bytes that an unprivileged process may still write.
  package let freeBytes: Int
  /// The further bytes that only root may write.
  package let reservedBytes: Int
  /// Nil if the file system has no fixed number of inodes.
  package let freeInodes: Int?

  /// Nil, with the cause in `errno`, if `path` cannot be examined.
  package init?(of path: String) {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { return nil }
    let block = Int(clamping: status.f_frsize)
    freeBytes = Int(clamping: status.f_bavail) * block
    reservedBytes = Int(clamping: status.f_bfree) * block - freeBytes
    freeInodes = status.f_files == 0 ? nil : Int(clamping: status.f_favail)
  }
}
