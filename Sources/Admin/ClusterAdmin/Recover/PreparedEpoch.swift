package import AdminSupport
internal import Determinism
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// What an earlier `recover apply` left in the directories, and what that means for this one.
///
/// The new data of all survivors is whole before that of the first takes its place. So where one
/// directory has none yet, none has changed, and everything may begin anew; where all have it, it
/// was decided, and is finished as it was decided.
package struct PreparedEpoch {
  /// One directory named on the command line.
  package struct Directory: Equatable {
    let directory: String
    let node: NodeID
    /// Of the data that is in force; nil while it is being exchanged.
    let cluster: ClusterID?
    /// Of the data that waits to take its place; nil when none does.
    let prepared: SnapshotDescriptor?
  }

  /// How an apply continues.
  package enum Decision: Equatable {
    /// Nothing has changed: plan, and prepare everything.
    case anew
    /// Only these directories are left to be exchanged.
    case finish([String])
  }

  /// Throws, saying what to do, when the directories contradict each other.
  package static func decide(_ directories: [Directory]) throws(CommandFailure) -> Decision {
    guard let decided = directories.compactMap(\.prepared).first else { return .anew }
    let waiting = directories.filter { $0.prepared != nil }
    guard waiting.allSatisfy({ $0.prepared == decided }) else {
      throw CommandFailure(
        "the directories were prepared by different recoveries; specify directories from "
          + "only one recovery")
    }
    let members = decided.membership.members.keys
    let named = directories.filter { members.contains($0.node) }
    let isUnderWay = directories.contains { $0.cluster == nil || $0.cluster == decided.cluster }
    let missing = members.filter { id in !named.contains { $0.node == id } }
    guard missing.isEmpty || isUnderWay else {
      throw CommandFailure(
        "an earlier kvctl recover apply for nodes "
          + "\(members.map { "\($0.number)" }.joined(separator: ", ")) was interrupted; repeat "
          + "the command with the directories of all those nodes")
    }
    let isWhole = named.allSatisfy { $0.prepared != nil || $0.cluster == decided.cluster }
    guard isWhole else {
      guard !isUnderWay else {
        let epoch = decided.cluster.epoch
        throw CommandFailure(
          "some of these directories are already in recovery epoch \(epoch), and others were "
            + "not prepared for it; specify only those that contain epoch-\(epoch).new; move the "
            + "others aside, and add their nodes again with kvctl member add "
            + "once the cluster is running"
        )
      }
      return .anew
    }
    return .finish(waiting.map(\.directory))
  }
}

extension PreparedEpoch.Directory {
  /// Reads what stands in `directory`.
  package init(reading directory: String) throws(CommandFailure) {
    let files = PosixFileSystem(root: directory)
    do throws(LogFault) {
      let change = try EpochChange.found(on: files)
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
