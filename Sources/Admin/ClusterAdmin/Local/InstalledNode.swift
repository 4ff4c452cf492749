package import AdminSupport
internal import Glibc
package import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
internal import SystemPackage

/// The node that `kvctl setup` has configured on this machine.
package enum InstalledNode {
  package static let configuration = "/etc/quoin/node.yaml"
  /// Where a new cluster makes its backups by default. The systemd unit may write there.
  static let backups = "/var/backups/quoin"

  static var isPackaged: Bool { access("/etc/quoin", F_OK) == 0 }

  /// Returns the installed node's configuration, or nil if it is missing or unreadable.
  static func find() -> BasicNodeConfiguration? {
    (try? ConfigurationFile(path: configuration)).flatMap(BasicNodeConfiguration.init)
  }

  /// Whether a node is configured. Throws if its file does not say where it runs.
  package static func exists() throws(CommandFailure) -> Bool {
    guard try Paths.exists(configuration) else { return false }
    guard location == nil else { return true }
    var problem = "\(configuration) lacks a valid node.id, node.data, listen.client or listen.peer"
    do { _ = try ConfigurationFile(path: configuration) } catch { problem = "\(error)" }
    throw CommandFailure("cannot find this machine's node: \(problem)")
  }

  /// Where the installed node serves clients, and its data directory, even while it is stopped.
  package static var location: (endpoint: Endpoint, data: String)? {
    guard let node = find(), let data = node.data else { return nil }
    return (Endpoint(node.client), data)
  }

  /// The endpoints at which the installed node serves clients while it holds the VIP.
  static var vips: [Endpoint] {
    ((try? ConfigurationFile(path: configuration))?.vipEndpoints ?? []).map { Endpoint($0) }
  }

  /// Finds the node when it runs as a container replica. The configuration of such a node has no
  /// node ID, and usually a wildcard listen address.
  static func findReplica() -> (data: String, client: HostPort)? {
    guard let file = try? ConfigurationFile(path: configuration), file[.nodeID] == nil,
      let data = file[.nodeData], let client = file[.listenClient].flatMap(HostPort.init(setting:))
    else { return nil }
    let isWildcard = IPAddress(client.host)?.isUnspecified == true
    return (data, isWildcard ? HostPort(host: "127.0.0.1", port: client.port) : client)
  }

  /// Whether a node is installed but this user may not read its data.
  package static var isAccessDenied: Bool {
    find()?.data.map { access($0, R_OK | X_OK) != 0 && errno == EACCES } ?? false
  }

  /// The parent of the installed node's data directory.
  package static var directory: String? {
    (find()?.data ?? findReplica()?.data).map { FilePath($0).removingLastComponent().string }
  }
}
