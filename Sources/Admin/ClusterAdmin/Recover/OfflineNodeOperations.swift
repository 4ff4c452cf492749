package import AdminSupport
internal import ClusterBootstrap
internal import Epochs
internal import KeyValueClient
package import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Offline operations on data directories.
package enum OfflineNodeOperations {
  /// Locks a directory, so that no node starts on it meanwhile.
  package static func lock(_ directory: String) throws(CommandFailure) -> DirectoryLock {
    guard try Paths.exists(directory) else {
      throw CommandFailure("\(directory) does not exist")
    }
    do throws(DirectoryLockError) {
      return try DirectoryLock(directory: directory)
    } catch {
      throw CommandFailure("\(error): stop it first; nothing was changed")
    }
  }

  /// Throws if the data directory is locked or contains staged data from an interrupted `kvctl
  /// recover apply`.
  package static func checkIsIdle(_ directory: String) throws(CommandFailure) {
    if let holder = try LocalCluster.holder(of: directory) {
      throw CommandFailure("\(directory) is in use by \(holder): stop it first")
    }
    let change: RecoveryEpochMigration<PosixFileSystem>?
    do throws(LogError) {
      change = try RecoveryEpochMigration.found(
        on: PosixFileSystem(root: directory, access: .readOnly))
    } catch {
      throw CommandFailure("\(directory): \(error)")
    }
    if let change {
      throw CommandFailure(
        "\(directory)/\(change.prepared) was left by an interrupted kvctl recover apply; "
          + "repeat that command")
    }
  }

  /// Records the members' new addresses in each directory.
  /// - Parameter confirmPins: called before any change if a pinned holder may be changing hosts.
  ///   Nil if the operator has already confirmed that.
  /// - Returns: the member that each directory belongs to.
  package static func relocate(
    _ directories: [String], to list: MemberList, confirmPins: (([String]) throws -> Void)?
  ) throws -> [MemberList.Member] {
    let moved = MemberAddressOverrides(list.endpoints)
    // Validate all directories before writing to any.
    let locks = try directories.map(lock)
    defer { withExtendedLifetime(locks) {} }
    let nodes = try directories.map { try Self.node(of: $0, in: list) }
    for directory in directories {
      do throws(LogError) {
        _ = try LogContents(PosixFileSystem(root: directory, access: .readOnly))
      } catch {
        guard NewerFormatError(error) != nil else { continue }
        throw CommandFailure("\(directory): \(error); nothing was changed")
      }
    }
    if let confirmPins {
      let pins = Set(directories.flatMap { pinsAtRisk(in: $0, movingTo: list) })
      if !pins.isEmpty { try confirmPins(pins.sorted()) }
    }
    for directory in directories {
      do throws(LogError) {
        try moved.write(PosixFileSystem(root: directory))
      } catch {
        throw CommandFailure("\(directory): \(error); repeat the command")
      }
    }
    return nodes
  }

  private static func node(
    of directory: String, in list: MemberList
  ) throws(CommandFailure) -> MemberList.Member {
    let id = try RecoveryResumePlanner.DataDirectoryState(reading: directory).node.number
    guard let member = list.members.first(where: { $0.id == id }) else {
      throw CommandFailure(
        """
        \(directory) is node \(id), which is not listed in --members; list all members, including \
        those that have not moved
        """,
        status: .usage)
    }
    return member
  }
}
