internal import ClusterBootstrap
internal import JSONText
internal import NodeConfig

extension JSONWriter {
  /// Describes the nodes that a command created or started in a cluster's directory.
  mutating func members(of nodes: [BasicNodeConfiguration], in directory: String) {
    member("directory", directory)
    member("nodes", each: nodes) { json, node in
      json.member("id", node.id)
      json.member("peer", "\(node.peer)")
      json.member("client", "\(node.client)")
    }
    let password = RootPassword(in: directory)
    if password.exists { member("password_file", password.file) }
  }
}
