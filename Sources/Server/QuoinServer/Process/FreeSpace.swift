import Glibc

/// What a file system has left.
enum FreeSpace {
  /// For who is not root; nil when nobody can say.
  static func bytes(at directory: String) -> UInt64? {
    var state = statvfs()
    guard statvfs(directory, &state) == 0 else { return nil }
    return UInt64(state.f_bavail) * UInt64(state.f_frsize)
  }
}
