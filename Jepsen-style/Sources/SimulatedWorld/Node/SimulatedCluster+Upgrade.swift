internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Simulates a rolling upgrade from the first release (docs/guides/UPGRADING.md): nodes restart one
// by one with the new binary, then an operator raises the feature level.
extension SimulatedCluster {
  var initialLevel: FeatureLevel {
    if parameters.staysAtLevel4 { return FeatureLevel(4) }
    return parameters.levels == .newest ? .newest : .first
  }

  /// The log entries with which each initial cluster member starts.
  var initialEntries: [Entry] { WriteAheadLog<SimulatedDisk>.founding(genesis, initialLevel) }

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
      // or still runs the old binary. Do not ask a leader that runs the old binary, which does not
      // know this request.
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
    restart(old, downtime: settings.electionMost)
  }

  /// Checks that a node never activates a cluster feature level that its binary does not support.
  func checkLevel(_ level: FeatureLevel, at node: SimulatedNode) throws(SimulationViolation) {
    guard level <= node.supportedLevel else {
      throw SimulationViolation(
        "\(node.id) is on \(level), and its program knows \(node.supportedLevel) at most")
    }
    guard initialLevel < level, !isLevelRaised else { return }
    isLevelRaised = true
    reach(.levelRaised)
  }
}
