internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import WriteAheadLog

// A cluster of the first release that is upgraded while it serves (docs/guides/UPGRADING.md): one
// node after the other comes back with the new program, and then an operator raises the level.
extension World {
  var foundingLevel: Level { swarm.levels == .newest ? .newest : .first }

  /// What every first member's disk begins with.
  var founding: [Entry] { WriteAheadLog<SimulatedDisk>.founding(genesis, foundingLevel) }

  /// Between two steps of the operator: the last ones fall into the middle of the run.
  var upgradePause: TimeSpan {
    .milliseconds(swarm.safety.milliseconds / UInt64(2 * swarm.nodes + 4))
  }

  func upgradeNext() {
    guard isSafetyPhase, !isRaised else { return }
    schedule(.upgrade, in: upgradePause)
    guard let old = nodes.first(where: { $0.program < .newest && $0.nextProgram == nil }) else {
      // Refused while somebody is away or has the old program; then the operator asks again.
      // The first release does not have this request at all.
      if let leader, leader.program == .newest { _ = ask(leader, .raiseLevel(to: nil)) }
      return
    }
    upgrade(old)
  }

  func upgrade(_ old: SimulatedNode) {
    note("!!", "\(old.id) gets the new program")
    old.nextProgram = .newest
    guard old.isUp, old.pausedUntil == nil else { return }
    offer(.stop, to: old)
    schedule(.start(old.place), in: settings.electionMost * 3)
  }

  /// The level is in force for a node, whose program must understand it.
  func checkLevel(_ level: Level, at node: SimulatedNode) throws(Violation) {
    guard level <= node.program else {
      throw Violation("\(node.id) is on \(level), and its program knows \(node.program) at most")
    }
    guard foundingLevel < level, !isRaised else { return }
    isRaised = true
    tally.raised += 1
  }
}
