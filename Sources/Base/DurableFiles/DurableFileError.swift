internal import Glibc

/// A system call on a file failed.
package struct DurableFileError: Error, CustomStringConvertible {
  private let context: String
  package let code: Int32
  private let lacksInodes: Bool

  /// Takes the cause from `errno`.
  init(_ action: StaticString, _ path: String) {
    code = errno
    context = "cannot \(action) \(path)"
    lacksInodes = code == ENOSPC && VolumeUsage(of: DurableFile.parent(of: path))?.freeInodes == 0
  }

  package var description: String {
    "\(context): \(String(cString: strerror(code)))"
      + (lacksInodes ? " (it has no inodes left; see df -i)" : "")
  }
}
