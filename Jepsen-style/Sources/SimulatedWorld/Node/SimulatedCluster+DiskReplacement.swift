internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import WriteAheadLog

// Disk replacement, and disks that ignore syncs.
//
// Raft cannot survive a disk that silently loses synced data: a lost vote could elect two leaders,
// and lost entries could elect a leader without them. Recovery from such a disk only has to succeed
// or fail with a specific error, after which the simulated operator replaces the disk. The node
// counts as failed from when it may ignore syncs until the cluster trusts its new disk.
extension SimulatedCluster {
  /// Whether the disk may have ignored syncs, or is new and not yet trusted by the cluster.
  func hasUnreliableDisk(_ node: SimulatedNode) -> Bool {
    node.disk.ignoresSyncs || node.mustReplaceDisk || node.disk.hasIgnoredSync
      || hasUntrustedIncarnation(node)
  }

  /// Whether any configuration that may be in effect expects a different disk for this voter.
  private func hasUntrustedIncarnation(_ node: SimulatedNode) -> Bool {
    possibleMemberships().contains { membership in
      membership.isVoter(node.id) && !trusts(membership, node)
    }
  }

  /// Whether the membership lists this node's disk incarnation, and the disk was not rolled back.
  func trusts(_ membership: Membership, _ node: SimulatedNode) -> Bool {
    membership.members[node.id]?.incarnation == node.incarnation && !node.isRolledBack
  }

  /// Whether losing this disk is safe: the others form a quorum in every possible configuration and
  /// hold everything that may have been acknowledged.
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
      // An uncommitted entry may be lost, unless a peer needs it to repair a corrupt copy.
      let isCommitted = position.index <= oracle.lastCommitted
      let isCorrupt = others.contains { $0.survey.isCorrupt(position.index) }
      return others.contains { isDurable($0.node, $0.survey, position) }
        || (!isCommitted && !isCorrupt)
    }
  }

  /// The contents of the reliable disks of all other nodes that are members and will remain so.
  /// Removed nodes cannot serve repairs.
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

  /// Whether these disks form a quorum in every possible configuration. A node that has lost its
  /// only configuration entry cannot vote.
  func isQuorum(_ disks: [(node: SimulatedNode, survey: RecoverableDiskContents)]) -> Bool {
    let able = disks.filter(\.survey.hasMembership).map(\.node)
    return possibleMemberships().allSatisfy { isQuorum(able, of: $0) }
  }

  /// Gives the node an empty disk with a new incarnation, which is untrusted until the leader
  /// admits it.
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

  /// Restarts a node that has detected that its data directory was rolled back. As in production,
  /// the node gets a new disk incarnation (decision 20).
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
    // A temporary incarnation that no peer trusts. The next start assigns the permanent one.
    node.incarnation = newIncarnation()
    schedule(.start(node.nodeIndex), in: .milliseconds(10))
  }

  /// Returns an unused disk incarnation.
  func newIncarnation() -> DiskIncarnation {
    incarnations += 1
    return DiskIncarnation(incarnations)
  }

  func format(_ node: SimulatedNode, genesis: Entry?) throws(SimulationViolation) {
    do throws(LogError) {
      try WriteAheadLog.format(
        node.disk,
        DiskIdentity(cluster: cluster, node: node.id, incarnation: node.incarnation),
        genesis: genesis, level: initialLevel, logOptions)
    } catch {
      throw SimulationViolation("\(node.id): an empty disk cannot be formatted: \(error)")
    }
  }

  /// Applies power loss, corruption or replacement to a disk before its log is reopened.
  /// - Returns: False if the start must wait, because the disk needs replacing but the cluster
  ///   cannot lose it yet.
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
