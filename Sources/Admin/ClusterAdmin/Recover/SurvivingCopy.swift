package import AdminSupport
internal import ClusterBootstrap
internal import Glibc
internal import NodeConfig
internal import PosixStorage
package import RaftTypes
package import WriteAheadLog

/// One data directory that can still be read, and what is in it.
package struct SurvivingCopy: Equatable {
  package let directory: String
  package let contents: LogContents
  /// Its node's configuration, if that lies in the directory.
  var configuration: NodeFile?

  package var node: NodeID { contents.identity.node }
  package var last: LogPosition { contents.last }

  /// Slots that are known by their identity alone.
  package var faulty: [LogPosition] {
    contents.slots.compactMap { slot in
      if case .faulty(let position) = slot { position } else { nil }
    }
  }

  /// The entry of exactly this position, if its body is sound here.
  func entry(at position: LogPosition) -> Entry? {
    guard case .entry(let entry)? = contents.slot(at: position.index), entry.position == position
    else { return nil }
    return entry
  }

  /// Whether this is the disk that `member` means, and all it acknowledged can be seen here. A
  /// disk that lost its promises has kept its log.
  func speaks(for member: Member) -> Bool {
    let disk = contents.identity
    return disk.node == member.id && !contents.isLogCut
      && (disk.incarnation == member.incarnation || disk.origin == member.incarnation)
  }

  /// Whether it would vote, too.
  func votes(for member: Member) -> Bool {
    speaks(for: member) && contents.identity.incarnation == member.incarnation
      && contents.ballot != nil
  }
}

extension SurvivingCopy {
  /// Reads all of `directory`, changing nothing.
  package init(reading directory: String) throws(CommandFailure) {
    self.directory = directory
    configuration = try LocalCluster.nodeFile(directory)
    let files = PosixFileSystem(root: directory, access: .readOnly)
    try Self.checkIsReadable(files)
    do throws(LogFault) {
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

  /// `LogContents` reports a file that it cannot open as damage, and a recovery would then drop the
  /// entries in it. That is right only if the disk has failed.
  private static func checkIsReadable(_ files: PosixFileSystem) throws(CommandFailure) {
    func attempt(_ read: () throws -> Void) throws(CommandFailure) {
      do { try read() } catch {
        guard case .io(_, _, let code)? = error as? FileFault,
          ![EIO, EBADMSG, EUCLEAN, EISDIR, ENOTDIR].contains(code)
        else { return }
        throw CommandFailure(
          "cannot read \(files.root): \(error); the file may be intact, so correct this and "
            + "repeat the command; nothing was changed")
      }
    }
    var paths = ["identity", "ballot"]
    for folder in ["wal", "snapshots"] {
      try attempt { paths += try files.list(folder).map { "\(folder)/\($0)" } }
    }
    for path in paths { try attempt { _ = try files.open(path) } }
  }
}
