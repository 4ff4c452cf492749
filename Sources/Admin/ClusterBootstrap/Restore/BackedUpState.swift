package import AdminSupport
package import Backups
internal import Determinism
internal import Epochs
internal import FoundationEssentials
package import KeyValueStore
package import RaftTypes
package import WriteAheadLog

/// The key-value state loaded from a backup directory or a snapshot file.
package struct BackedUpState: Sendable {
  package let store: Store
  package let descriptor: SnapshotDescriptor
  /// The addresses at which the original cluster may still be running, taken from the restored
  /// membership and from the newest memberships in the backups.
  package let knownMembers: [MemberEndpoints]

  /// - Parameters:
  ///   - time: The point in time to restore, or nil for the newest state.
  ///   - cluster: Selects a cluster if the directory contains backups of several.
  package init(
    from path: String, at time: LogTime?, cluster: BackupSelector? = nil,
    monitor: any ProgressMonitor
  ) async throws {
    if FileKind.of(path) == .directory {
      let directory = BackupDirectory(path, at: time, cluster: cluster, monitor: monitor)
      let state = try await directory.state(overwritesKeys: false)
      (store, descriptor) = (state.store, state.descriptor)
      let newest = try directory.newestMemberships(of: descriptor.cluster)
      knownMembers = (newest + [descriptor.membership]).flatMap { $0.members.values.map(\.place) }
      return
    }
    let source = try SnapshotSource(path, monitor: monitor)
    guard time == nil, cluster == nil else {
      let option = time == nil ? "--cluster" : "--at"
      throw CommandFailure(
        """
        \(option) needs a backup directory, not a snapshot; omit \(option), or specify the \
        backup.to directory
        """,
        status: .usage)
    }
    do throws(LogError) { (store, descriptor) = (try source.load(), source.descriptor) } catch {
      throw SnapshotSource.failure(error, path)
    }
    knownMembers = descriptor.membership.members.values.map(\.place)
  }

  /// Returns a warning to print after a restore, or nil if `backup.to` and `backup.command` are
  /// both set. The old backup settings were lost with the old machines, and without a warning
  /// nobody would notice until the next data loss.
  package static func offSiteWarning(directory: String?, command: String?) -> String? {
    guard directory == nil || command == nil else { return nil }
    let keys = directory == nil ? "backup.to and backup.command" : "backup.command"
    return "off-site copying of backups is not configured, and a restore does not bring back the "
      + "old nodes' settings: set \(keys) in a node's configuration (see BACKUPS.md)"
  }

  /// Initializes the data directory of the founder `node` with this state, in a new recovery epoch.
  package func format(
    _ files: some FileSystem, as node: Member, among founders: Membership
  ) throws(LogError) {
    try NewEpoch(restoring: store, descriptor, on: node.id, among: founders, at: .now)
      .format(files, as: node.id)
  }
}

extension LogTime {
  /// The time on this machine's wall clock.
  package static var now: LogTime {
    LogTime(milliseconds: UInt64(max(0, Date().timeIntervalSince1970) * 1000))
  }
}
