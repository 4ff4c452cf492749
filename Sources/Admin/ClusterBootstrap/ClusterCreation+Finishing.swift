package import AdminSupport
internal import Glibc
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

extension ClusterCreation {
  /// Finishes a creation that was interrupted after the first node was activated, when the data of
  /// all others is completely staged. Does nothing in any other state.
  package static func finishInterrupted(_ directory: String) throws(CommandFailure) {
    var waiting: [(path: String, cluster: ClusterID)] = []
    var begun: [ClusterID] = []
    for path in try LocalCluster.nodeDirectories(directory) {
      let files = PosixFileSystem(root: path, access: .readOnly)
      if let cluster = try? LogContents.identity(files).cluster { begun.append(cluster) }
      guard let cluster = try prepared(files) else { continue }
      waiting.append((path, cluster))
      if try !LocalCluster.names(in: path).allSatisfy(NodeDirectory.isNothing) {
        begun.append(cluster)
      }
    }
    for (path, cluster) in waiting where begun.contains(cluster) { try finish(path) }
  }

  /// Activates a node's staged data. Idempotent.
  static func finish(_ path: String) throws(CommandFailure) {
    do throws(LogFault) {
      guard let change = try EpochChange.found(on: PosixFileSystem(root: path)) else { return }
      // First: a directory that has this file and no data yet is one to be finished.
      let file = "\(path)/\(change.prepared)/\(NodeFile.name)"
      guard rename(file, "\(path)/\(NodeFile.name)") == 0 || errno == ENOENT else {
        throw LogFault.file(.io(path: file, operation: "rename", code: errno))
      }
      try change.complete()
      rmdir("\(path)/\(change.prepared)")
      rmdir("\(path)/\(change.aside)")
    } catch {
      throw CommandFailure(
        "\(path): \(error); the cluster was only partly created; run the command again")
    }
  }

  /// The cluster whose data is staged in an otherwise empty directory. Nil if a recovery has moved
  /// old data aside, which `recover apply` finishes.
  private static func prepared(_ files: PosixFileSystem) throws(CommandFailure) -> ClusterID? {
    do throws(LogFault) {
      guard let change = try EpochChange.found(on: files), try change.stage() == .interrupted,
        let old = try? LocalCluster.names(in: "\(files.root)/\(change.aside)"), old.isEmpty
      else { return nil }
      return try change.identity().cluster
    } catch {
      throw CommandFailure("\(files.root): \(error)")
    }
  }
}
