import Glibc

enum FreeDiskSpace {
  /// The bytes available to unprivileged users, or nil if statvfs(3) fails.
  static func bytes(at directory: String) -> UInt64? {
    var state = statvfs()
    guard statvfs(directory, &state) == 0 else { return nil }
    return UInt64(state.f_bavail) * UInt64(state.f_frsize)
  }
}
