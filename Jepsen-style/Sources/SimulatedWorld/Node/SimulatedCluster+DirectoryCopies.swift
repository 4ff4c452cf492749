internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage

/// A copy of a node's data directory taken at startup, with its durable state at that time.
struct DataDirectoryCopy {
  let files: DirectoryCopy
  let incarnation: DiskIncarnation
  let synced: LogPosition
  let hardState: HardState
}

// Simulates an operator restoring an old data directory. The node loses acknowledged entries and
// votes, which Raft cannot survive in general. The simulator therefore restores a directory only if
// all of these conditions hold:
// - The other voters form a majority.
// - They have every entry that the restored node acknowledged.
// - No candidate can still win a term in which the restored node may have voted.
extension SimulatedCluster {
  /// Occasionally copies the node's data directory at startup.
  func copyDirectory(of node: SimulatedNode) {
    guard parameters.weights.hasOldCopies || parameters.keepsLeader,
      node.disk.files.allSatisfy({ $0.inode.corruptSectors.isEmpty }),
      node.oldCopy?.incarnation != node.incarnation || diskRandom.chance(1, in: 3)
    else { return }
    node.oldCopy = DataDirectoryCopy(
      files: node.disk.directoryCopy(), incarnation: node.incarnation, synced: node.synced,
      hardState: node.hardState)
  }

  /// Stops the node, restores its copy and restarts it. Returns false if there is no copy or
  /// the rollback would be unsafe.
  func restoreOldCopy(_ node: SimulatedNode) -> Bool {
    guard let copy = node.oldCopy, copy.incarnation == node.incarnation, canRollBack(node) else {
      return false
    }
    crash(node, .process)
    // Count the newest snapshot as part of the log, because acknowledging a snapshot acknowledges
    // every entry that it covers.
    let logEnd = max(node.synced, RecoverableDiskContents(node.disk).snapshots.last ?? .origin)
    note("\(node.id)", "goes back from \(logEnd) to \(copy.synced), \(copy.hardState)")
    node.disk.replaceFiles(by: copy.files)
    node.rollBack(to: copy, from: logEnd)
    schedule(.start(node.nodeIndex), in: diskRandom.span(from: .zero, to: .milliseconds(200)))
    return true
  }

  private func canRollBack(_ node: SimulatedNode) -> Bool {
    guard let leader, leader !== node, let core = leader.process?.replica.state.core,
      case .leader(let leadership) = core.role, leadership.termStart <= oracle.lastCommitted,
      let membership = core.membership, possibleMemberships() == [membership],
      !membership.isJoint, membership.isVoter(node.id), membership.voters.count > 2,
      !membership.voters.contains(where: mayLeave), !nodes.contains(where: hasUnreliableDisk)
    else { return false }
    let known = max(oracle.lastCommitted, node.acknowledged[core.term] ?? .zero)
    return nodes.allSatisfy { other in
      if other === node { return true }
      guard membership.isVoter(other.id) else {
        // Do not restore the copy while a removed node still considers itself a voter. If the
        // copy predates the removal, the removed node and the restored node could form a majority
        // of the old configuration.
        guard !other.considersItselfVoter else { return false }
        return other.hardState.term >= core.term || !other.hasKnownMembers
      }
      return other.process?.view.term == core.term && other.process?.view.leader == leader.id
        && other.hasDurable(known, for: leader.id, in: core.term)
    }
  }
}

extension SimulatedNode {
  /// Whether the node's own configuration lists it as a voter. A stopped node is assumed to be a
  /// voter if it has ever had a configuration.
  fileprivate var considersItselfVoter: Bool {
    guard let core = process?.replica.state.core else { return hasKnownMembers }
    return [core.membership, core.configurations.at(core.commit)].contains {
      $0?.isVoter(id) == true
    }
  }

  fileprivate var hasKnownMembers: Bool {
    lastConfiguration != nil || process?.configuration != nil
  }
}
