package import AdminSupport
internal import ClusterBootstrap
package import Epochs
internal import Glibc
internal import NetworkTypes
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

extension SurvivingReplica {
  /// Reads all of `directory`, changing nothing.
  package init(reading directory: String) throws(CommandFailure) {
    let configuration = try LocalCluster.nodeFile(directory)
    let files = PosixFileSystem(root: directory, access: .readOnly)
    try Self.checkIsReadable(files)
    do throws(LogError) {
      self.init(directory: directory, contents: try LogContents(files))
    } catch {
      if case .file(.notFound) = error {
        throw CommandFailure(
          "\(directory) is not a node's data directory; specify directories such as "
            + "/var/lib/quoin/n1, and omit empty ones")
      }
      // Do not advise omitting a directory in a newer format: it is intact and may hold writes.
      if NewerFormatError(error) != nil {
        throw CommandFailure("\(directory): \(error); nothing was changed")
      }
      throw CommandFailure("\(directory): \(error); omit this directory to continue without it")
    }
    configured = configuration.map {
      MemberEndpoints(
        id: NodeID($0.id), peerAddress: $0.peer.description, clientAddress: $0.client.description)
    }
  }

  /// Throws if a file is unreadable for a reason other than disk failure, such as permissions.
  /// `LogContents` would treat that file as corrupt, and the recovery would drop its intact
  /// entries.
  private static func checkIsReadable(_ files: PosixFileSystem) throws(CommandFailure) {
    func attempt(_ read: () throws -> Void) throws(CommandFailure) {
      do { try read() } catch {
        guard case .io(_, _, let code)? = error as? FileSystemError,
          ![EIO, EBADMSG, EUCLEAN, EISDIR, ENOTDIR].contains(code)
        else { return }
        throw CommandFailure(
          "cannot read \(files.root): \(error); the file may be intact, so correct this and "
            + "repeat the command; nothing was changed")
      }
    }
    var paths = ["identity", "ballot"]
    for directory in ["wal", "snapshots"] {
      try attempt { paths += try files.list(directory).map { "\(directory)/\($0)" } }
    }
    for path in paths { try attempt { _ = try files.open(path) } }
  }
}
