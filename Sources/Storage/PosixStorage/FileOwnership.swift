internal import Glibc
internal import SystemPackage

/// Makes files created by root belong to the owner of their directory, so that a node running as an
/// unprivileged user can open files written by a root command.
public enum FileOwnership {
  /// Changes the owner of a newly created file to the owner of `directory`. Does nothing unless
  /// running as root. Failures, such as a user that is not mapped in a container, are ignored.
  public static func follow(_ directory: String, descriptor: Int32) {
    guard let (user, group) = owner(of: directory) else { return }
    _ = fchown(descriptor, user, group)
  }

  /// Changes the owner of the newly created directory at `path` to the owner of `directory`.
  static func follow(_ directory: String, path: String) {
    guard let (user, group) = owner(of: directory) else { return }
    _ = lchown(path, user, group)
  }

  /// The directory's user and group, or nil if no ownership change is needed.
  private static func owner(of directory: String) -> (uid_t, gid_t)? {
    var status = stat()
    guard geteuid() == 0, stat(directory, &status) == 0,
      status.st_uid != 0 || status.st_gid != getegid()
    else { return nil }
    return (status.st_uid, status.st_gid)
  }
}
