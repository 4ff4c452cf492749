internal import DurableFiles

/// Makes files created by root belong to the owner of their directory, so that a node running as an
/// unprivileged user can open files written by a root command.
public enum FileOwnership {
  /// Changes the owner of a newly created file to the owner of `directory`. Does nothing unless
  /// running as root. Failures, such as a user that is not mapped in a container, are ignored.
  public static func follow(_ directory: String, descriptor: Int32) {
    DirectoryOwner(of: directory)?.assign(to: descriptor)
  }
}
