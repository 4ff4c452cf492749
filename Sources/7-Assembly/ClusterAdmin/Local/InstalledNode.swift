internal import Glibc
internal import NodeConfig
internal import SystemPackage

/// The node that `kvctl setup` has configured on this machine.
package enum InstalledNode {
  package static let configuration = "/etc/quoin/node.yaml"

  static var isPackaged: Bool { access("/etc/quoin", F_OK) == 0 }

  /// Nil if there is no readable configuration.
  static func find() -> NodeFile? {
    (try? ConfigurationFile(path: configuration)).flatMap(NodeFile.init)
  }

  /// Whether there is one, and this user may not read its data.
  package static var isOutOfReach: Bool {
    find()?.data.map { access($0, R_OK | X_OK) != 0 && errno == EACCES } ?? false
  }

  /// The parent of its data directory.
  package static var directory: String? {
    find()?.data.map { FilePath($0).removingLastComponent().string }
  }
}
