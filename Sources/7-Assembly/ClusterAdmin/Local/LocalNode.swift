package import AdminSupport
package import Certificates
internal import ClusterBootstrap
package import KeyValueClient
internal import NodeConfig
internal import PosixStorage
internal import WriteAheadLog

/// A node of this machine, found by its data: its configuration may lie anywhere.
package struct LocalNode {
  package let id: UInt64
  package let data: String
  /// Its address for clients; nil if its configuration is not beside its data.
  package let client: Endpoint?

  package var folder: CertificateFolder { CertificateFolder(in: data) }

  /// Every node with data in DIR/n1, DIR/n2, …
  package static func all(in directory: String) throws(CommandFailure) -> [LocalNode] {
    let absolute = try Paths.absolute(directory)
    let known = try LocalCluster(directory: absolute).nodes
    let places = try LocalCluster.dataDirectories(absolute)
    return places.compactMap { place in
      let files = PosixFileSystem(root: place, access: .readOnly)
      guard let identity = try? LogContents.identity(files) else { return nil }
      let id = identity.node.number
      return LocalNode(
        id: id, data: place,
        client: known.first { $0.file.id == id }.map { Endpoint($0.file.client) })
    }
  }

  /// A node that has the CA's key.
  package static func withAuthority(in directory: String) throws(CommandFailure) -> LocalNode {
    let nodes = try all(in: directory)
    guard !nodes.isEmpty else {
      throw CommandFailure(
        "\(directory) holds no node: name the directory of this machine's node with --data",
        status: .usage)
    }
    guard let found = nodes.first(where: { $0.folder.isMade }) else {
      throw CommandFailure(
        "the connections of the nodes in \(directory) are plain, and need no token: kvctl member "
          + "add takes a new one in; kvctl cluster secure encrypts")
    }
    return found
  }
}
