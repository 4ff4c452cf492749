package import AdminSupport
internal import ClusterBootstrap
internal import Glibc
internal import NodeConfig
internal import PosixStorage
package import RaftTypes
package import WriteAheadLog

/// A data directory that is still readable, and its contents.
package struct SurvivingReplica: Equatable {
  package let directory: String
  package let contents: LogContents
  /// The node's configuration, if it is stored in the directory.
  var configuration: BasicNodeConfiguration?

  package var node: NodeID { contents.identity.node }
  package var last: LogPosition { contents.last }

  /// The positions of entries whose payload is corrupt, so that only term and index are known.
  package var faulty: [LogPosition] {
    contents.slots.compactMap { slot in
      if case .faulty(let position) = slot { position } else { nil }
    }
  }

  /// The entry with exactly this term and index, if it is intact in this replica.
  func entry(at position: LogPosition) -> Entry? {
    guard case .entry(let entry)? = contents.slot(at: position.index), entry.position == position
    else { return nil }
    return entry
  }

  /// Whether this disk belongs to `member` and still has every log entry that the member
  /// acknowledged. A disk that lost only its Raft hard state (term and vote) still qualifies.
  func hasCompleteLog(for member: Member) -> Bool {
    let disk = contents.identity
    return disk.node == member.id && !contents.isLogCut
      && (disk.incarnation == member.incarnation || disk.origin == member.incarnation)
  }

  /// Whether a node started on this disk can vote as `member`. That requires both the complete log
  /// and the Raft hard state (term and vote).
  func canVote(for member: Member) -> Bool {
    hasCompleteLog(for: member) && contents.identity.incarnation == member.incarnation
      && contents.ballot != nil
  }
}

extension SurvivingReplica {
  /// Reads all of `directory`, changing nothing.
  package init(reading directory: String) throws(CommandFailure) {
    self.directory = directory
    configuration = try LocalCluster.nodeFile(directory)
    let files = PosixFileSystem(root: directory, access: .readOnly)
    try Self.checkIsReadable(files)
    do throws(LogError) {
      contents = try LogContents(files)
    } catch {
      if case .file(.notFound) = error {
        throw CommandFailure(
          "\(directory) is not a node's data directory; specify directories such as "
            + "/var/lib/quoin/n1, and omit empty ones")
      }
      throw CommandFailure("\(directory): \(error); omit this directory to continue without it")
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
