internal import Glibc

/// The type of the file at a path.
package enum FileKind {
  case missing
  case directory
  /// A FIFO, a socket or a device.
  case stream
  case regular

  /// Follows symbolic links.
  package static func of(_ path: String) -> FileKind {
    var status = stat()
    guard stat(path, &status) == 0 else { return .missing }
    let type = status.st_mode & S_IFMT
    return type == S_IFDIR ? .directory : type == S_IFREG ? .regular : .stream
  }

  /// The inode number of `path` itself, even if it is a symbolic link; nil if it does not exist.
  package static func inode(of path: String) -> UInt64? {
    var status = stat()
    return lstat(path, &status) == 0 ? UInt64(status.st_ino) : nil
  }
}
