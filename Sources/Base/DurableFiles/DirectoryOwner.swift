internal import Glibc

/// The owner that root gives to what it creates in a directory, so that a node running as an
/// unprivileged user can open it. Failures, such as a user that is not mapped in a container, are
/// ignored.
package struct DirectoryOwner {
  private let user: UInt32
  private let group: UInt32

  /// Nil if no change of ownership is needed or possible.
  package init?(of directory: String) {
    var status = stat()
    guard geteuid() == 0, stat(directory, &status) == 0,
      status.st_uid != 0 || status.st_gid != getegid()
    else { return nil }
    (user, group) = (status.st_uid, status.st_gid)
  }

  package func assign(to descriptor: Int32) { _ = fchown(descriptor, user, group) }

  package func assign(to path: String) { _ = lchown(path, user, group) }
}
