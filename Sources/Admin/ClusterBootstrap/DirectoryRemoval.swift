package import AdminSupport
internal import Glibc
internal import SystemPackage

/// Removes what kvctl and kvnode made, and nothing else.
package enum DirectoryRemoval {
  /// Removes the node directories in DIR, and DIR when nothing else is in it. Throws, having
  /// removed nothing, when other files lie in a node's directory.
  package static func remove(_ directory: String) throws(CommandFailure) {
    let paths = try LocalCluster.nodeDirectories(directory)
    for path in paths {
      let strange = try LocalCluster.names(in: path).filter { !NodeDirectory.isOurs($0) }
      guard strange.isEmpty else {
        throw CommandFailure(
          "\(path) contains files that do not belong to a node "
            + "(\(strange.sorted().joined(separator: ", "))): move them away; nothing was deleted"
        )
      }
    }
    for path in paths { try removeNode(path) }
    if !paths.isEmpty { try empty(directory) { $0 == RootPassword.name } }
    try removeDirectory(directory)
  }

  /// Removes one node's directory, whatever is in it.
  package static func removeNode(_ path: String) throws(CommandFailure) {
    try empty(path) { $0 != NodeDirectory.fileSystemsOwn }
    try removeDirectory(path)
  }

  /// Removes from a directory what `isMeant` says.
  package static func empty(_ path: String, _ isMeant: (String) -> Bool) throws(CommandFailure) {
    for name in try LocalCluster.names(in: path) where isMeant(name) {
      try removeTree(path + "/" + name)
    }
  }

  private static func removeTree(_ path: String) throws(CommandFailure) {
    if unlink(path) == 0 || errno == ENOENT { return }
    // A directory (unlink(2)).
    let isDirectory = errno == EISDIR
    if isDirectory { try empty(path) { _ in true } }
    guard isDirectory, rmdir(path) == 0 else {
      throw CommandFailure("cannot remove \(path): \(Errno(rawValue: errno))")
    }
  }

  /// A mount point stays, and what holds something else.
  static func removeDirectory(_ path: String) throws(CommandFailure) {
    guard rmdir(path) != 0, ![ENOENT, ENOTEMPTY, EBUSY].contains(errno) else { return }
    throw CommandFailure("cannot remove \(path): \(Errno(rawValue: errno))")
  }
}
