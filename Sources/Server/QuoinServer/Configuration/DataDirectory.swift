import Glibc
import NodeConfig
import RaftTypes

/// Locates a node's data: the configuration file's directory, unless `node.data` is set. A data
/// directory can thus be moved or copied with its configuration.
enum DataDirectory {
  /// Returns the path of the node's data directory.
  ///
  /// - Parameter configured: the value of `node.data`.
  /// - Parameter file: the path of the configuration file.
  static func path(
    of node: NodeID, configured: String?, in file: String?
  ) throws(ConfigurationError) -> String {
    let directory = file.flatMap(directory)
    let own = directory.flatMap { holdsNode($0) ? $0 : nil }
    guard let configured, !configured.isEmpty else {
      // An emptied data directory has no identity file, so recognize it by the name `n<ID>` that
      // `kvctl cluster init` gives it. Other directories with a configuration file, such as
      // /etc/quoin, must not be used for data.
      let isNamed = directory?.hasSuffix("/n\(node.number)") ?? false
      guard let path = own ?? (isNamed ? directory : nil) else { throw .missing(.nodeData) }
      return path
    }
    // If the configuration file is inside a data directory but `node.data` points elsewhere, the
    // directory was moved or copied.
    guard let own, !isSame(own, configured) else { return configured }
    guard access(configured, F_OK) == 0 else { return own }
    guard !holdsNode(configured) else {
      throw .invalidValue(
        .nodeData, configured,
        "a single directory, but the configuration file is in another node's data directory, "
          + "\(own); choose one with \(ConfigurationKey.nodeData.flag)")
    }
    return configured
  }

  /// The absolute path of the file's directory, or nil if the file does not exist.
  private static func directory(of file: String) -> String? {
    guard let path = realpath(file, nil) else { return nil }
    defer { free(path) }
    let resolved = String(cString: path)
    return resolved.lastIndex(of: "/").map { String(resolved[..<$0]) }
  }

  private static func holdsNode(_ directory: String) -> Bool {
    access(directory + "/identity", F_OK) == 0
  }

  private static func isSame(_ one: String, _ other: String) -> Bool {
    guard let first = fileID(one), let second = fileID(other) else { return false }
    return first == second
  }

  /// The directory's inode and device numbers.
  static func fileID(_ directory: String) -> [UInt64]? {
    var status = stat()
    return stat(directory, &status) == 0 ? [UInt64(status.st_ino), UInt64(status.st_dev)] : nil
  }
}
