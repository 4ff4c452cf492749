internal import Glibc

/// What stands at a path.
enum FileKind {
  case nothing
  case directory
  /// A FIFO, a socket or a device.
  case stream
  case other

  static func of(_ path: String) -> FileKind {
    var status = stat()
    guard stat(path, &status) == 0 else { return .nothing }
    let type = status.st_mode & S_IFMT
    return type == S_IFDIR ? .directory : type == S_IFREG ? .other : .stream
  }
}
