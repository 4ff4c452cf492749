internal import Certificates
internal import KeyValueClient
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// A node of this machine, found by its data: its configuration may lie anywhere.
struct LocalNode {
  let id: UInt64
  let data: String
  /// Where it answers clients; nil: its configuration is not beside its data.
  let client: Endpoint?

  var folder: CertificateFolder { CertificateFolder(in: data) }

  /// Every node with data in DIR/n1, DIR/n2, …
  static func all(in directory: String) throws(CommandFailure) -> [LocalNode] {
    let absolute = try LocalCluster.absolute(directory)
    let known = try LocalCluster(directory: absolute).nodes
    let places = try LocalCluster.places(absolute)
    return places.compactMap { place in
      let files = PosixFileSystem(root: place, access: .readOnly)
      guard let identity = try? LogContents.identity(files) else { return nil }
      let id = identity.node.number
      return LocalNode(
        id: id, data: place, client: known.first { $0.file.id == id }?.file.client)
    }
  }

  /// One that holds the authority's key.
  static func withAuthority(in directory: String) throws(CommandFailure) -> LocalNode {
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
