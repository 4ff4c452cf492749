package import AdminSupport
internal import DurableFiles
internal import Glibc
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

extension ClusterCreation {
  /// Finishes a cluster creation that was interrupted after the first node's staged data was moved
  /// into place. By then, all other nodes' data is fully staged. Does nothing in any other state.
  package static func finishInterrupted(_ directory: String) throws(CommandFailure) {
    var staged: [(path: String, cluster: ClusterID)] = []
    var activated: [ClusterID] = []
    for path in try LocalCluster.nodeDirectories(directory) {
      let files = PosixFileSystem(root: path, access: .readOnly)
      if let cluster = try? LogContents.identity(files).cluster { activated.append(cluster) }
      guard let cluster = try stagedCluster(files) else { continue }
      staged.append((path, cluster))
      if try !LocalCluster.names(in: path).allSatisfy(NodeDirectory.isNonData) {
        activated.append(cluster)
      }
    }
    for (path, cluster) in staged where activated.contains(cluster) {
      try finish(path, in: directory)
    }
  }

  /// Moves a node's data from its staging directory into its final place. Idempotent.
  static func finish(_ path: String, in directory: String) throws(CommandFailure) {
    do {
      guard let change = try RecoveryEpochMigration.found(on: PosixFileSystem(root: path)) else {
        return
      }
      // Move node.yaml out of the staging directory before the data. After a crash, a node
      // directory that has node.yaml but no data shows that the move was started and must be
      // finished.
      let file = "\(path)/\(change.prepared)/\(BasicNodeConfiguration.name)"
      try DurableFile.move(file, to: "\(path)/\(BasicNodeConfiguration.name)")
      try RootPassword(in: directory).activate()
      try change.complete()
      rmdir("\(path)/\(change.prepared)")
      rmdir("\(path)/\(change.aside)")
    } catch {
      throw CommandFailure(
        "\(path): \(error); the cluster was only partly created; run the command again")
    }
  }

  /// Returns the ID of the cluster whose data is staged in an otherwise empty directory. Returns
  /// nil for an interrupted recovery, which `kvctl recover apply` must finish instead.
  private static func stagedCluster(_ files: PosixFileSystem) throws(CommandFailure) -> ClusterID? {
    do throws(LogError) {
      guard let change = try RecoveryEpochMigration.found(on: files),
        try change.stage() == .interrupted,
        let old = try? LocalCluster.names(in: "\(files.root)/\(change.aside)"), old.isEmpty
      else { return nil }
      return try change.identity().cluster
    } catch {
      throw CommandFailure("\(files.root): \(error)")
    }
  }
}
