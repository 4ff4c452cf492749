package import Backups
internal import Determinism
internal import PosixStorage
package import RaftTypes
package import WriteAheadLog

extension BackupFile {
  /// The backups in `directory`. Empty if it does not exist.
  package static func all(in directory: String) throws(FileSystemError) -> [BackupFile] {
    do throws(FileSystemError) {
      return try PosixFileSystem(root: directory, access: .readOnly).list("")
        .compactMap(BackupFile.init(name:))
    } catch {
      guard case .notFound = error else { throw error }
      return []
    }
  }
}

extension BackupDirectory {
  /// Where the members of `cluster` were at its newest backups.
  package func members(of cluster: ClusterID) throws -> [MemberEndpoints] {
    try newestMemberships(of: cluster).flatMap { $0.members.values.map(\.place) }
  }
}
