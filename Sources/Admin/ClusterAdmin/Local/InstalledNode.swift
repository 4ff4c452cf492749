internal import Glibc
internal import NetworkTypes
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

  /// The same for a replica in a container, whose file has no ID and listens on all addresses.
  static func findReplica() -> (data: String, client: HostPort)? {
    guard let file = try? ConfigurationFile(path: configuration), file[.nodeID] == nil,
      let data = file[.nodeData], let client = file[.listenClient].flatMap(HostPort.init(setting:))
    else { return nil }
    return (data, HostPort(host: "127.0.0.1", port: client.port))
  }

  /// Whether there is one, and this user may not read its data.
  package static var isOutOfReach: Bool {
    find()?.data.map { access($0, R_OK | X_OK) != 0 && errno == EACCES } ?? false
  }

  /// The parent of its data directory.
  package static var directory: String? {
    (find()?.data ?? findReplica()?.data).map { FilePath($0).removingLastComponent().string }
  }
}
