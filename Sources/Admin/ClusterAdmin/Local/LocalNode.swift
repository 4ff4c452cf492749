package import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import Glibc
package import KeyValueClient
import NameResolution
internal import NetworkTypes
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// A node on this machine, discovered by its data directory because its configuration may be
/// anywhere.
package struct LocalNode {
  package let id: UInt64
  package let data: String
  let cluster: ClusterID
  /// The node's client address, or nil if its configuration was not found.
  package let client: Endpoint?
  /// Whether this is the node that `kvctl setup` configured.
  package let isInstalled: Bool

  package var certificateDirectory: CertificateDirectory { CertificateDirectory(in: data) }

  /// Returns every node that has data in a subdirectory `n<ID>` of `directory`.
  package static func all(in directory: String) throws(CommandFailure) -> [LocalNode] {
    let absolute = try Paths.absolute(directory)
    let known = try LocalCluster(directory: absolute).nodes
    let replica = InstalledNode.directory == absolute ? InstalledNode.findReplica() : nil
    let paths =
      if let replica { [replica.data] } else { try LocalCluster.dataDirectories(absolute) }
    for path in paths where access(path + "/identity", R_OK) != 0 && errno == EACCES {
      throw CommandFailure("cannot read \(path): permission denied; run as root")
    }
    let installed = InstalledNode.find()
    var unreadable: CommandFailure?
    let nodes = paths.compactMap { path -> LocalNode? in
      let identity: DiskIdentity
      do throws(LogError) {
        identity = try LogContents.identity(PosixFileSystem(root: path, access: .readOnly))
      } catch {
        if case .file(.notFound) = error { return nil }
        unreadable = CommandFailure("cannot read the node's data in \(path): \(error)")
        return nil
      }
      let id = identity.node.number
      let isInstalled = installed?.data == path
      let file = isInstalled ? installed : known.first { $0.file.id == id }?.file
      return LocalNode(
        id: id, data: path, cluster: identity.cluster,
        client: (replica?.client ?? file?.client).map { Endpoint($0) },
        isInstalled: isInstalled)
    }
    // Throw instead of returning an empty list, which callers would interpret as a machine without
    // data.
    if nodes.isEmpty, let unreadable { throw unreadable }
    return nodes
  }

  /// Returns a client for this node. With TLS it authenticates as root, using a certificate issued
  /// with the CA's key.
  package func adminClient(within deadline: Duration, dialer: Dialer) throws(CommandFailure)
    -> KeyValueClient
  {
    guard let client else {
      throw CommandFailure("the configuration of the node in \(data) was not found")
    }
    try dialer.encrypt(asStartingNodeIn: data)
    return dialer.client(client, within: deadline)
  }

  /// Returns a local node that stores the CA's private key. Throws if there is none.
  package static func withCA(in directory: String) throws(CommandFailure) -> LocalNode {
    let nodes = try all(in: directory)
    guard !nodes.isEmpty else {
      throw CommandFailure(
        "no node data in \(directory); run this on a member's machine, or specify the data "
          + "directory with --data", status: .usage)
    }
    guard let found = nodes.first(where: { $0.certificateDirectory.hasCA }) else {
      throw CommandFailure(
        "the cluster in \(directory) does not use TLS, so it has no CA or join tokens; add "
          + "nodes with kvctl setup --join ADDRESS or kvctl member add, or enable TLS with kvctl "
          + "cluster secure; for another cluster, specify its directory with --data")
    }
    return found
  }

  /// Lets this process resolve members' names without DNS, as the nodes on this machine do.
  /// - Parameter local: The directory of a local cluster.
  package static func shareSavedNames(local: String) {
    NameResolver.shared.restoreOnDemand {
      let installed = InstalledNode.location?.data ?? InstalledNode.findReplica()?.data
      // Another user's directory must not decide where this one connects.
      let own = ((try? LocalCluster.nodeDirectories(local)) ?? []).filter { path in
        var status = stat()
        return stat(path, &status) == 0 && status.st_uid == geteuid()
      }
      return ([installed].compactMap(\.self) + own).map(NameResolver.savedText)
    }
  }
}
