package import CommandFailures
internal import Determinism
package import RaftTypes
package import WriteAheadLog

/// Decides how to resume an interrupted `kvctl recover apply`.
///
/// That command first writes the new data to a staging directory on every surviving node, and only
/// then starts replacing the old data. If staging did not finish on some node, no old data has
/// changed and the recovery can start over. If staging finished on all nodes, the recovery counts
/// as committed and is completed with the staged data.
package struct RecoveryResumePlanner {
  /// The active and staged data in one data directory passed to `kvctl recover apply`.
  package struct DataDirectoryState: Equatable {
    let directory: String
    package let node: NodeID
    /// The cluster ID of the data that the node currently uses, or nil if that data is partway
    /// through being replaced by the staged data.
    package let cluster: ClusterID?
    /// The descriptor of the staged data, or nil if there is none.
    let prepared: SnapshotDescriptor?
  }

  /// How an interrupted `kvctl recover apply` resumes.
  package enum ResumeAction: Equatable {
    /// No staged data has been activated yet, so the recovery starts over.
    case restart
    /// These directories still need their staged data activated.
    case finish([String])
  }

  /// Throws, with instructions, if the directories are inconsistent with each other.
  package static func decide(_ directories: [DataDirectoryState]) throws(CommandFailure)
    -> ResumeAction
  {
    guard let decided = directories.compactMap(\.prepared).first else { return .restart }
    let staged = directories.filter { $0.prepared != nil }
    guard staged.allSatisfy({ $0.prepared == decided }) else {
      // Two interrupted attempts can leave different staged data. Starting over is safe only if all
      // directories of both attempts are present and still in the previous epoch.
      let isUntouched = staged.compactMap(\.prepared).allSatisfy { attempt in
        attempt.membership.members.keys.allSatisfy { id in directories.contains { $0.node == id } }
          && directories.allSatisfy { $0.cluster?.epoch == attempt.cluster.epoch - 1 }
      }
      if isUntouched { return .restart }
      throw CommandFailure(
        "the directories were prepared by different recoveries; specify directories from "
          + "only one recovery")
    }
    let members = decided.membership.members.keys
    let named = directories.filter { members.contains($0.node) }
    let isInProgress = directories.contains { $0.cluster == nil || $0.cluster == decided.cluster }
    let missing = members.filter { id in !named.contains { $0.node == id } }
    guard missing.isEmpty || isInProgress else {
      throw CommandFailure(
        "an earlier kvctl recover apply for nodes "
          + "\(members.map { "\($0.number)" }.joined(separator: ", ")) was interrupted; repeat "
          + "the command with the directories of all those nodes")
    }
    let isFullyStaged = named.allSatisfy { $0.prepared != nil || $0.cluster == decided.cluster }
    guard isFullyStaged else {
      guard !isInProgress else {
        let epoch = decided.cluster.epoch
        throw CommandFailure(
          "some of these directories are already in recovery epoch \(epoch), and others were "
            + "not prepared for it; specify only those that contain epoch-\(epoch).new; move the "
            + "others aside, and add their nodes again with kvctl member add "
            + "once the cluster is running"
        )
      }
      return .restart
    }
    return .finish(staged.map(\.directory))
  }
}

extension RecoveryResumePlanner.DataDirectoryState {
  /// Reads the identities of the active and staged data in `directory`.
  package init(reading directory: String, on files: some FileSystem) throws(CommandFailure) {
    do throws(LogError) {
      let change = try RecoveryEpochMigration.found(on: files)
      let prepared = try change?.snapshot()
      if let change, try change.stage() == .interrupted {
        self.init(
          directory: directory, node: try change.identity().node, cluster: nil, prepared: prepared)
      } else {
        let identity = try LogContents.identity(files)
        self.init(
          directory: directory, node: identity.node, cluster: identity.cluster, prepared: prepared)
      }
    } catch {
      if case .file(.notFound) = error {
        throw CommandFailure(
          "\(directory) is not a node's data directory; specify directories such as "
            + "/var/lib/quoin/n1, and omit empty ones")
      }
      throw CommandFailure("\(directory): \(error)")
    }
  }
}
