package import AdminSupport
internal import Glibc
internal import SystemPackage

/// Removes only the files that kvctl and kvnode created.
package enum DirectoryRemoval {
  /// Removes the node directories in `directory`, and `directory` itself if it is then empty.
  /// Throws without removing anything if a node directory contains unknown files.
  package static func remove(_ directory: String) throws(CommandFailure) {
    let paths = try LocalCluster.nodeDirectories(directory)
    for path in paths {
      let unknownFiles = try LocalCluster.names(in: path).filter { !NodeDirectory.isKnownEntry($0) }
      guard unknownFiles.isEmpty else {
        throw CommandFailure(
          "\(path) contains files that do not belong to a node "
            + "(\(unknownFiles.sorted().joined(separator: ", "))): move them away; nothing was "
            + "deleted"
        )
      }
    }
    for path in paths { try removeNode(path) }
    if !paths.isEmpty {
      try empty(directory) { $0 == RootPassword.name || RootPassword.isLeftover($0) }
    }
    try removeDirectory(directory)
  }

  /// Removes one node's directory, whatever is in it.
  package static func removeNode(_ path: String) throws(CommandFailure) {
    try empty(path) { $0 != NodeDirectory.lostAndFound }
    try removeDirectory(path)
  }

  /// Removes the directory entries for which `shouldRemove` returns true.
  package static func empty(_ path: String, _ shouldRemove: (String) -> Bool) throws(CommandFailure)
  {
    for name in try LocalCluster.names(in: path) where shouldRemove(name) {
      try removeTree(path + "/" + name)
    }
  }

  private static func removeTree(_ path: String) throws(CommandFailure) {
    if unlink(path) == 0 || errno == ENOENT { return }
    // unlink(2) fails with EISDIR for a directory.
    let isDirectory = errno == EISDIR
    if isDirectory { try empty(path) { _ in true } }
    guard isDirectory, rmdir(path) == 0 else {
      throw CommandFailure("cannot remove \(path): \(Errno(rawValue: errno))")
    }
  }

  /// Removes a directory, unless it is a mount point or not empty.
  static func removeDirectory(_ path: String) throws(CommandFailure) {
    guard rmdir(path) != 0, ![ENOENT, ENOTEMPTY, EBUSY].contains(errno) else { return }
    throw CommandFailure("cannot remove \(path): \(Errno(rawValue: errno))")
  }
}
