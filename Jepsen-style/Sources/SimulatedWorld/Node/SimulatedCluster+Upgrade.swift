internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// The two ways to upgrade (docs/guides/UPGRADING.md). From the previous release, nodes restart one
// by one with the new binary, and then an operator raises the feature level. From an earlier one,
// all nodes start on their old logs, and the leader raises it.
extension SimulatedCluster {
  /// The level at which the cluster first serves.
  var initialLevel: FeatureLevel { parameters.levels == .newest ? .newest : .oldestLive }

  /// The log entries with which the founders are formatted.
  var initialEntries: [Entry] {
    WriteAheadLog<SimulatedDisk>.founding(
      genesis, parameters.levels == .stored ? .first : initialLevel)
  }

  /// Appends what an early release would have left on a founder's disk.
  func store(_ entries: [Entry], on node: SimulatedNode) throws(SimulationViolation) {
    try oracle.recordEntries(entries, after: genesis.position, in: node.id)
    node.hardState = HardState(term: StoredLogs.lastTerm, vote: nil)
    do throws(LogError) {
      let result = try WriteAheadLog.open(node.disk, logOptions, renewal: newIncarnation())
      guard case .opened(let log, _) = result else { preconditionFailure("the disk is formatted") }
      try log.saveBallot(node.hardState)
      if !entries.isEmpty { try log.append(entries) }
      try log.sync()
      node.synced = log.last
    } catch {
      throw SimulationViolation("\(node.id): an old log cannot be written: \(error)")
    }
  }

  /// Makes some of the leaders and followers that write the raise of stored data crash meanwhile.
  func crashAtRaise(_ node: SimulatedNode, _ jobs: [StorageJob]) {
    guard parameters.levels == .stored else { return }
    for case .log(let write) in jobs {
      guard case .append(let entries) = write.change,
        entries.contains(where: { $0.payload == .level(.oldestLive) })
      else { continue }
      guard isSafetyPhase, parameters.faultEvery != nil, diskRandom.chance(1, in: 3) else { return }
      node.pendingCrash = diskRandom.chance(1, in: 2) ? .power : .process
      reach(.crashAtRaise)
    }
  }

  /// The interval between upgrade steps, chosen so that the upgrade ends around the middle of the
  /// run.
  var upgradePause: TimeSpan {
    .milliseconds(parameters.safety.milliseconds / UInt64(2 * parameters.nodes + 4))
  }

  func upgradeNext() {
    guard isSafetyPhase, !isLevelRaised else { return }
    schedule(.upgrade, in: upgradePause)
    guard
      let old = nodes.first(where: { $0.supportedLevel < .newest && $0.nextSupportedLevel == nil })
    else {
      // All nodes have been given the new binary, so ask to raise the cluster's feature level. The
      // request is repeated until it succeeds, because the leader rejects it while any node is down
      // or still runs the old binary. Do not ask a leader that runs the old binary, which knows no
      // higher level.
      if let leader, leader.supportedLevel == .newest {
        _ = sendOperatorRequest(leader, .raiseLevel(to: nil))
      }
      return
    }
    upgrade(old)
  }

  func upgrade(_ old: SimulatedNode) {
    note("!!", "\(old.id) gets the new program")
    old.nextSupportedLevel = .newest
    guard old.isUp, old.pausedUntil == nil else { return }
    restart(old, downtime: settings.maxElectionTimeout)
  }

  /// Checks that a node never activates a cluster feature level that its binary does not support.
  func checkLevel(_ level: FeatureLevel, at node: SimulatedNode) throws(SimulationViolation) {
    guard level <= node.supportedLevel else {
      throw SimulationViolation(
        "\(node.id) is on \(level), and its program knows \(node.supportedLevel) at most")
    }
    if parameters.levels == .stored, level == .oldestLive { reach(.storedLevelRaised) }
    guard initialLevel < level, !isLevelRaised else { return }
    isLevelRaised = true
    reach(.levelRaised)
  }
}
