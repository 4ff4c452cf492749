internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

/// A copy of a node's directory, made before a start, and what the disk had promised by then.
struct Backup {
  let files: DirectoryCopy
  let incarnation: DiskIncarnation
  let synced: LogPosition
  let ballot: Ballot
}

// Operators who put an older copy of a node's directory back. That disk forgets entries that it
// acknowledged and votes that it gave, which no protocol survives at every moment. So it is done
// while nothing rests on this disk: all other voters have what it acknowledged and are a majority
// by themselves, and nobody can become a leader of a term in which it may have voted.
extension World {
  /// Now and then somebody copies a node's directory before its start.
  func keepBackup(of node: SimulatedNode) {
    guard swarm.weights.hasOldCopies || swarm.keepsLeader,
      node.disk.files.allSatisfy({ $0.inode.decayed.isEmpty }),
      node.backup?.incarnation != node.incarnation || diskDice.chance(1, in: 3)
    else { return }
    node.backup = Backup(
      files: node.disk.copy(), incarnation: node.incarnation, synced: node.synced,
      ballot: node.ballot)
  }

  /// Stops the node, puts its copy back and starts it again; false when there is none, or when the
  /// cluster rests on what would be forgotten.
  func putBack(_ node: SimulatedNode) -> Bool {
    guard let backup = node.backup, backup.incarnation == node.incarnation, canGoBack(node) else {
      return false
    }
    die(node, .process)
    // A snapshot was acknowledged with all that it covers.
    let had = max(node.synced, DiskSurvey(node.disk).snapshots.last ?? .origin)
    note("\(node.id)", "goes back from \(had) to \(backup.synced), \(backup.ballot)")
    node.disk.replaceFiles(by: backup.files)
    node.goBack(to: backup, from: had)
    schedule(.start(node.place), in: diskDice.span(from: .zero, to: .milliseconds(200)))
    return true
  }

  private func canGoBack(_ node: SimulatedNode) -> Bool {
    guard let leader, leader !== node, let core = leader.process?.replica.state.core,
      case .leader(let leadership) = core.role, leadership.termStart <= oracle.end,
      let membership = core.membership, possibleMemberships() == [membership],
      !membership.isJoint, membership.isVoter(node.id), membership.voters.count > 2,
      !membership.voters.contains(where: mayLeave), !nodes.contains(where: isSuspect)
    else { return false }
    let known = max(oracle.end, node.acknowledged[core.term] ?? .zero)
    return nodes.allSatisfy { other in
      if other === node { return true }
      guard membership.isVoter(other.id) else {
        // One that has not heard of its removal is a majority with a copy from before that.
        guard !other.takesItselfForVoter else { return false }
        return other.ballot.term >= core.term || !other.hasKnownMembers
      }
      return other.process?.view.term == core.term && other.process?.view.leader == leader.id
        && other.hasDurable(known, for: leader.id, in: core.term)
    }
  }
}

extension SimulatedNode {
  /// Of one that is down it is assumed.
  fileprivate var takesItselfForVoter: Bool {
    guard let core = process?.replica.state.core else { return hasKnownMembers }
    return [core.membership, core.configurations.at(core.commit)].contains {
      $0?.isVoter(id) == true
    }
  }

  fileprivate var hasKnownMembers: Bool {
    lastConfiguration != nil || process?.configuration != nil
  }
}
