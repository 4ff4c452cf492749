internal import Glibc
internal import SystemPackage

/// Helpers for user-supplied paths.
package enum Paths {
  /// Returns `path` as a normalized absolute path. Symbolic links are not resolved.
  package static func absolute(_ path: String) throws(CommandFailure) -> String {
    guard !path.isEmpty else {
      throw CommandFailure(
        "the directory name is empty; check for an unset shell variable", status: .usage)
    }
    let given = FilePath(path)
    guard !given.isAbsolute else { return given.lexicallyNormalized().string }
    guard let working = getcwd(nil, 0) else {
      throw CommandFailure("the working directory no longer exists; specify an absolute path")
    }
    defer { free(working) }
    return FilePath(String(cString: working)).pushing(given).lexicallyNormalized().string
  }

  /// Whether the path exists. Throws if that cannot be determined, so that an unreadable file is
  /// never mistaken for a missing one.
  package static func exists(_ path: String) throws(CommandFailure) -> Bool {
    guard access(path, F_OK) != 0 else { return true }
    let cause = Errno(rawValue: errno)
    if cause == .noSuchFileOrDirectory || cause == .notDirectory { return false }
    let reason = cause == .permissionDenied ? "permission denied; run as root" : "\(cause)"
    throw CommandFailure("cannot read \(path): \(reason)")
  }
}
