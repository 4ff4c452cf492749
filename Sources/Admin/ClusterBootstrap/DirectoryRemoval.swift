package import AdminSupport
internal import Certificates
internal import Glibc
internal import NetworkTypes
internal import NodeConfig
internal import SystemPackage

/// Removes only the files that kvctl and kvnode created.
package enum DirectoryRemoval {
  /// Throws unless `directory` holds nothing but a local cluster, which may be recreated.
  /// - Parameters:
  ///   - host: the address of the new cluster. A node at another network address may be a member
  ///     of a cluster that spans machines.
  ///   - installed: the parent of the data directory of this machine's service.
  package static func checkIsLocalCluster(_ directory: String, host: String, installed: String?)
    throws(CommandFailure)
  {
    let paths = try LocalCluster.nodeDirectories(directory)
    for path in paths {
      let names = try LocalCluster.names(in: path)
      // An interrupted creation has certificates too, beside its staged data.
      let hasKeys =
        names.contains(CertificateDirectory.name) && !names.contains(where: NodeDirectory.isStaging)
      let file = try LocalCluster.nodeFile(path)
      let problem: String
      if let installed, [path + "/..", directory].contains(where: { isSame($0, installed) }) {
        problem = "belongs to the node that is installed on this machine"
      } else if file == nil, try LocalCluster.hasData(path) || hasKeys {
        problem = "has no node.yaml, so kvctl cluster up or init did not create it"
      } else if let file, !file.isOnLoopback, file.client.host != host {
        problem =
          "is a node at \(file.client.host), and may have peers on other machines (if it has "
          + "none, pass that address as --host)"
      } else {
        continue
      }
      throw CommandFailure(
        "\(path) \(problem); --fresh deletes only a local cluster, so choose another --data; "
          + "nothing was changed", status: .usage)
    }
    try checkAreKnown(paths)
  }

  private static func isSame(_ one: String, _ other: String) -> Bool {
    var (first, second) = (stat(), stat())
    return stat(one, &first) == 0 && stat(other, &second) == 0
      && (first.st_dev, first.st_ino) == (second.st_dev, second.st_ino)
  }

  private static func checkAreKnown(_ paths: [String]) throws(CommandFailure) {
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
  }

  /// Removes the node directories in `directory`, and `directory` itself if it is then empty.
  /// Throws without removing anything if a node directory contains unknown files.
  package static func remove(_ directory: String) throws(CommandFailure) {
    let paths = try LocalCluster.nodeDirectories(directory)
    try checkAreKnown(paths)
    for path in paths { try removeNode(path) }
    if !paths.isEmpty {
      try empty(directory) { $0 == RootPassword.name || RootPassword.isLeftover($0) }
    }
    try removeDirectory(directory)
  }

  /// Removes one node's directory, whatever is in it.
  package static func removeNode(_ path: String) throws(CommandFailure) {
    // node.yaml goes last, so that an interrupted removal passes `checkIsLocalCluster`.
    try empty(path) { $0 != NodeDirectory.lostAndFound && $0 != BasicNodeConfiguration.name }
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
