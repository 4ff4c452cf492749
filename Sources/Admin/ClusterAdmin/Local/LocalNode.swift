package import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import Glibc
package import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// A node of this machine, found by its data: its configuration may lie anywhere.
package struct LocalNode {
  package let id: UInt64
  package let data: String
  let cluster: ClusterID
  /// Its address for clients; nil if its configuration was not found.
  package let client: Endpoint?
  /// Whether it is the `InstalledNode`.
  package let isInstalled: Bool

  package var folder: CertificateFolder { CertificateFolder(in: data) }

  /// Every node with data in DIR/n1, DIR/n2, …
  package static func all(in directory: String) throws(CommandFailure) -> [LocalNode] {
    let absolute = try Paths.absolute(directory)
    let known = try LocalCluster(directory: absolute).nodes
    let replica = InstalledNode.directory == absolute ? InstalledNode.findReplica() : nil
    let places =
      if let replica { [replica.data] } else { try LocalCluster.dataDirectories(absolute) }
    for place in places where access(place + "/identity", R_OK) != 0 && errno == EACCES {
      throw CommandFailure("cannot read \(place): permission denied; run as root")
    }
    let installed = InstalledNode.find()
    var unreadable: CommandFailure?
    let nodes = places.compactMap { place -> LocalNode? in
      let identity: DiskIdentity
      do throws(LogFault) {
        identity = try LogContents.identity(PosixFileSystem(root: place, access: .readOnly))
      } catch {
        if case .file(.notFound) = error { return nil }
        unreadable = CommandFailure("cannot read the node's data in \(place): \(error)")
        return nil
      }
      let id = identity.node.number
      let isInstalled = installed?.data == place
      let file = isInstalled ? installed : known.first { $0.file.id == id }?.file
      return LocalNode(
        id: id, data: place, cluster: identity.cluster,
        client: (replica?.client ?? file?.client).map { Endpoint($0) },
        isInstalled: isInstalled)
    }
    // Callers take an empty result for a machine without data.
    if nodes.isEmpty, let unreadable { throw unreadable }
    return nodes
  }

  /// A client of this node that is root by the CA's key, if the node has TLS.
  package func administrator(within deadline: Duration, dialer: Dialer) throws(CommandFailure)
    -> KeyValueClient
  {
    guard let client else {
      throw CommandFailure("the configuration of the node in \(data) was not found")
    }
    try dialer.encrypt(asNodeWillIn: data)
    return dialer.client(client, within: deadline)
  }

  /// A node that has the CA's key.
  package static func withAuthority(in directory: String) throws(CommandFailure) -> LocalNode {
    let nodes = try all(in: directory)
    guard !nodes.isEmpty else {
      throw CommandFailure(
        "no node data in \(directory); specify the data directory with --data",
        status: .usage)
    }
    guard let found = nodes.first(where: { $0.folder.isMade }) else {
      throw CommandFailure(
        "the cluster in \(directory) does not use TLS, so it has no CA or join tokens; add "
          + "nodes with kvctl setup --join ADDRESS or kvctl member add, or enable TLS with kvctl "
          + "cluster secure")
    }
    return found
  }
}
