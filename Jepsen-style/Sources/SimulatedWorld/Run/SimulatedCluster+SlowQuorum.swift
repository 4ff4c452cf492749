internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks that a quorum that can commit can also elect. Its disks stay slow, and unlike a degraded
// node, each of them may be needed.
extension SimulatedCluster {
  private enum Departure: CaseIterable { case kill, powerLoss, stop }

  /// - Precondition: all faults are healed, and all nodes have converged.
  func requireFailoverOnSlowDisks() throws(SimulationViolation) {
    guard let leader, let term = leader.process?.view.term, let membership else {
      return exempt(.noLeaderAtStartOfCheck)
    }
    var survivors = membership.voters.map(node).filter { $0 !== leader && $0.isUp }
      .shuffled(&diskRandom)
    if diskRandom.chance(2, in: 3) {
      survivors = Array(survivors.prefix(Quorum.size(of: membership.voters.count)))
    }
    guard membership.voters.count >= 3 else { return }
    guard isQuorum(survivors, of: membership) else { return exempt(.voterIsUnusable) }
    let slowest = slowDown(survivors + [leader])
    let departure = Departure.allCases.pick(&diskRandom)
    note("!!", "\(leader.id) leaves by \(departure); \(survivors.map(\.id)) must go on")
    for node in nodes where !survivors.contains(where: { $0 === node }) {
      node.isPermanentlyDown = true
      if node !== leader { crash(node, .power) }
    }
    switch departure {
    case .kill: crash(leader, .process)
    case .powerLoss: crash(leader, .power)
    case .stop: enqueue(.stop, to: leader)
    }
    try runReadyNodes()
    guard try poll(until: now + timeout + .seconds(30), for: { !leader.isUp }) else {
      throw SimulationViolation("liveness: \(leader.id) never stops beside slow disks")
    }
    let committed = oracle.lastCommitted
    func commits(by end: Instant) throws(SimulationViolation) -> Bool {
      let write = SimulatedClient.OperationKind.write(key: 0, value: self.newValue())
      _ = self.sendOperatorRequest(
        survivors[0], write.request(nil, timeToLive: .zero, .linearizable))
      return try self.poll(until: end) {
        self.oracle.committedPositions.last.map { $0.term > term && $0.index > committed } ?? false
      }
    }
    // The manual allows seven syncs until the first write, and seven more for each split vote.
    var hasCommitted = try succeeds(among: survivors) { (_, end) throws(SimulationViolation) in
      try commits(by: end + slowest * 14)
    }
    if !hasCommitted, survivors.contains(where: { $0.process?.view.term == term.next.next.next }) {
      exempt(.secondSplitVote)
      hasCommitted = try commits(by: now + timeout + slowest * 7)
    }
    guard hasCommitted else {
      throw SimulationViolation(
        "liveness: nothing is committed on slow disks"
          + nodes.map { "\n  " + describe($0) }.joined())
    }
    reach(.slowFailover)
  }

  /// Slows the first disk, all alike or each differently, and returns the longest added delay.
  private func slowDown(_ subset: [SimulatedNode]) -> TimeSpan {
    let limit = diskRandom.chance(1, in: 2) ? TimeSpan.seconds(2) : settings.maxElectionTimeout * 2
    let slowest = diskRandom.span(from: settings.heartbeat, to: limit)
    let pattern = diskRandom.below(3)
    for node in subset.prefix(pattern == 0 ? 1 : subset.count) {
      node.syncDelay = pattern == 2 ? diskRandom.span(from: .zero, to: slowest) : slowest
      note("\(node.id)", "degraded: syncs +\(node.syncDelay.milliseconds) ms")
    }
    return slowest
  }
}
