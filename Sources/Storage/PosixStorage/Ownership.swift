internal import Glibc
internal import SystemPackage

/// What root makes in somebody's directory is that somebody's: a node that runs as a user of its
/// own must be able to open what a command of root's has written for it.
public enum Ownership {
  /// Gives an open file that this process has just made to the owner of `directory`. Does nothing
  /// for anybody but root, nor where the system does not let it, as for users that a container does
  /// not have: who runs there cannot be helped by this.
  public static func follow(_ directory: String, descriptor: Int32) {
    guard let (user, group) = owner(of: directory) else { return }
    _ = fchown(descriptor, user, group)
  }

  /// The same for a directory that this process has just made.
  static func follow(_ directory: String, path: String) {
    guard let (user, group) = owner(of: directory) else { return }
    _ = lchown(path, user, group)
  }

  /// Nil when there is nothing to be done.
  private static func owner(of directory: String) -> (uid_t, gid_t)? {
    var status = stat()
    guard geteuid() == 0, stat(directory, &status) == 0,
      status.st_uid != 0 || status.st_gid != getegid()
    else { return nil }
    return (status.st_uid, status.st_gid)
  }
}
