internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import SimulatedStorage
internal import WriteAheadLog

// Simulates disk replacement, and disks that ignore syncs.
//
// Raft cannot survive a disk that silently loses synced data. A lost vote could lead to two
// leaders, and lost entries could let a node that lacks them become leader. The simulator therefore
// requires only that recovery from such a disk either succeeds or fails with a specific error. The
// simulated operator then replaces the disk. The node counts as failed from the time its disk may
// start ignoring syncs until the membership lists its new disk.
extension SimulatedCluster {
  /// Whether the node's disk may have ignored syncs, or is a replacement that the cluster
  /// membership does not list yet.
  func hasUnreliableDisk(_ node: SimulatedNode) -> Bool {
    node.disk.ignoresSyncs || node.mustReplaceDisk || node.disk.hasIgnoredSync
      || hasUntrustedIncarnation(node)
  }

  /// Whether some possibly active Raft configuration lists this voter with a disk ID (incarnation)
  /// other than its current one.
  private func hasUntrustedIncarnation(_ node: SimulatedNode) -> Bool {
    possibleMemberships().contains { membership in
      membership.isVoter(node.id) && !trusts(membership, node)
    }
  }

  /// Whether the membership lists this node's current disk ID (incarnation), and the disk has not
  /// been restored from an older backup.
  func trusts(_ membership: Membership, _ node: SimulatedNode) -> Bool {
    membership.members[node.id]?.incarnation == node.incarnation && !node.isRolledBack
  }

  /// Whether the cluster can safely lose this node's disk. The other nodes must form a quorum in
  /// every configuration that may be in effect, and must hold every entry that may have been
  /// acknowledged.
  func canLoseDisk(_ node: SimulatedNode) -> Bool {
    let others = reliableDisks(besides: node)
    guard isQuorum(others) else { return false }
    let own = RecoverableDiskContents(node.disk)
    let newest = own.snapshots.last
    guard newest.map({ snapshot in others.contains { $0.survey.canRecover(snapshot) } }) ?? true
    else {
      return false
    }
    return own.intactPositions.allSatisfy { position in
      // Losing an uncommitted entry is acceptable, unless a peer needs the entry to repair its own
      // corrupt copy.
      let isCommitted = position.index <= oracle.lastCommitted
      let isCorrupt = others.contains { $0.survey.isCorrupt(position.index) }
      return others.contains { isDurable($0.node, $0.survey, position) }
        || (!isCommitted && !isCorrupt)
    }
  }

  /// Returns the disk contents of the other members whose disks are reliable. Members that may soon
  /// be removed are excluded, because a removed node cannot supply entries for log repair.
  func reliableDisks(besides node: SimulatedNode) -> [(
    node: SimulatedNode, survey: RecoverableDiskContents
  )] {
    let memberships = possibleMemberships()
    return nodes.filter { other in
      other !== node && !other.isPermanentlyDown && !hasUnreliableDisk(other) && !mayLeave(other.id)
        && memberships.allSatisfy { $0.members[other.id] != nil }
    }
    .map { ($0, RecoverableDiskContents($0.disk)) }
  }

  /// Whether the nodes with these disks form a quorum in every configuration that may be in effect.
  /// A node that has lost its only configuration entry cannot vote, so it is not counted.
  func isQuorum(_ disks: [(node: SimulatedNode, survey: RecoverableDiskContents)]) -> Bool {
    let able = disks.filter(\.survey.hasMembership).map(\.node)
    return possibleMemberships().allSatisfy { isQuorum(able, of: $0) }
  }

  /// Gives the node an empty disk with a new disk ID (incarnation). Peers do not trust the disk
  /// until the leader records that ID in the membership.
  func replaceDisk(_ node: SimulatedNode) throws(SimulationViolation) {
    note(
      "\(node.id)", "gets an empty disk; \(describeVoters(possibleMemberships())) can do without")
    statistics.faults.add(.reformat)
    node.disk.wipe()
    node.mustReplaceDisk = false
    node.pendingCorruption = []
    node.incarnation = newIncarnation()
    node.resetDurableState()
    try format(node, genesis: nil)
  }

  /// Restarts a node that has detected that its data directory was replaced with an older copy. As
  /// in production, the node gets a new disk ID (docs/decisions/0020-disk-incarnations.md).
  func resetRolledBackDisk(_ node: SimulatedNode, _ copy: RolledBackDisk)
    throws(SimulationViolation)
  {
    guard node.isRolledBack else {
      throw SimulationViolation(
        "\(node.id) takes its disk for an old copy: \(copy.acknowledged) beyond \(copy.end)")
    }
    crash(node, .process)
    node.disk.restart()
    do throws(LogError) {
      try WriteAheadLog.forgetPromises(node.disk)
    } catch {
      note("\(node.id)", "is still an old copy: \(error)")
      return schedule(.start(node.nodeIndex), in: .milliseconds(200))
    }
    node.resetDurableState()
    // Assign a temporary disk ID (incarnation) that no peer accepts. The node gets its permanent ID
    // when it next starts.
    node.incarnation = newIncarnation()
    schedule(.start(node.nodeIndex), in: .milliseconds(10))
  }

  /// Returns a disk ID (incarnation) that has not been used in this simulation.
  func newIncarnation() -> DiskIncarnation {
    incarnations += 1
    return DiskIncarnation(incarnations)
  }

  func format(_ node: SimulatedNode, genesis: Entry?, of epoch: ClusterID? = nil)
    throws(SimulationViolation)
  {
    do throws(LogError) {
      try WriteAheadLog.format(
        node.disk,
        DiskIdentity(cluster: epoch ?? cluster, node: node.id, incarnation: node.incarnation),
        genesis: genesis, level: parameters.levels == .stored ? .first : initialLevel, logOptions)
    } catch {
      throw SimulationViolation("\(node.id): an empty disk cannot be formatted: \(error)")
    }
  }

  /// Applies power loss, corruption or replacement to a disk before its log is reopened.
  /// - Returns: False if the node must not start yet, because its disk needs replacing and the
  ///   cluster cannot yet afford to lose that disk's data.
  func prepareDisk(_ node: SimulatedNode) throws(SimulationViolation) -> Bool {
    let lostSyncedData = node.lostPower && node.disk.hasIgnoredSync
    if node.lostPower {
      node.disk.restart(afterPowerLoss: &diskRandom)
      node.lostPower = false
    } else {
      node.disk.restart()
    }
    if lostSyncedData {
      node.mustReplaceDisk = true
      try checkRecoveryAfterDataLoss(node)
    }
    let shouldWipe =
      isSafetyPhase && node.runID > 0 && diskRandom.chance(parameters.reformatPercent, in: 100)
    guard node.mustReplaceDisk || shouldWipe else {
      applyPendingCorruption(node)
      return true
    }
    if canLoseDisk(node) {
      try replaceDisk(node)
      return true
    }
    return !node.mustReplaceDisk
  }

  private func checkRecoveryAfterDataLoss(_ node: SimulatedNode) throws(SimulationViolation) {
    do throws(LogError) {
      _ = try WriteAheadLog.open(node.disk, logOptions, renewal: newIncarnation())
    } catch {
      switch error {
      case .damaged, .diskFull, .foreign, .alreadyFormatted, .unsupportedVersion: break
      case .poisoned, .file:
        throw SimulationViolation(
          "\(node.id): a disk that lied ends its log's recovery with \(error)")
      }
    }
    node.disk.restart()
  }
}
