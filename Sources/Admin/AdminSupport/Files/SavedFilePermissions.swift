internal import Glibc

/// The owner, group and mode that a file or directory had.
package struct SavedFilePermissions: Equatable {
  private let user: UInt32
  private let group: UInt32
  private let mode: UInt32

  /// Reads the owner, group and mode of `path`. Returns nil if stat(2) fails.
  package init?(of path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    (user, group, mode) = (status.st_uid, status.st_gid, status.st_mode & 0o7777)
  }

  /// Restores the saved owner, group and mode of `path` if they have changed.
  package func restore(to path: String) throws(CommandFailure) {
    guard SavedFilePermissions(of: path) != self else { return }
    guard chown(path, user, group) == 0, chmod(path, mode) == 0 else {
      throw CommandFailure(
        "cannot restore the owner and mode of \(path): \(String(cString: strerror(errno)))")
    }
  }
}
