internal import ClientProtocol
internal import ClusterHealth
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks that one sick node costs clients half a minute at most (fast), that the status names it
// (named) and keeps its promises (true), and that leadership moves at most once (calm).
extension SimulatedCluster {
  private enum Sickness: CaseIterable {
    case slowDisk, hungDisk, starvation, loss, delay, largePackets

    var code: HealthCode {
      switch self {
      case .slowDisk: .diskSlow
      case .hungDisk: .diskHung
      case .starvation: .cpuSlow
      case .loss, .delay, .largePackets: .networkSlow
      }
    }
  }

  private struct Observation {
    var isNamed = false
    var moves = 0
    var leader: SimulatedNode
  }

  /// - Precondition: all faults are healed, and all nodes have converged.
  func checkSickNode(among members: [SimulatedNode]) throws(SimulationViolation) {
    var voters = members.filter { membership?.isVoter($0.id) == true }
    guard voters.count >= 3 else { return }
    guard voters.count == membership?.voters.count else { return exempt(.voterIsUnusable) }
    // The earlier faults must have left the measurements, and their probations must be over.
    try run(until: now + .seconds(10))
    let isWell = try poll(until: now + .seconds(300)) {
      voters.allSatisfy {
        !$0.isAvoided && (self.isWitness($0) || $0.process?.replica.state.core.isFit == true)
      } && self.isAddressSettled
    }
    guard isWell, let first = leader else { return exempt(.noFitSuccessor) }
    guard voters.count == membership?.voters.count else { return exempt(.membershipIsChanging) }
    // A client that gives up before one slow sync ends would measure nothing.
    clientTimeout = .seconds(5)
    let (probe, sickness) = (makeProbe(), Sickness.allCases.pick(&diskRandom))
    let limit = try medianWrite(probe) * 2 + .milliseconds(5)
    if [.slowDisk, .delay].contains(sickness), diskRandom.chance(1, in: 3) {
      return try checkEquallySlowNodes(sickness, voters, first, probe)
    }
    voters = [first] + voters.filter { $0 !== first }.shuffled(&diskRandom)
    let sick = voters[diskRandom.chance(2, in: 3) ? 0 : 1]
    let isNeeded = sickness != .hungDisk && diskRandom.chance(1, in: 4)
    if isNeeded { voters = crashSpareVoters(voters) }
    let reporter = voters.last { $0 !== sick } ?? first
    inflict(sickness, on: [sick])
    let seen = try observe(from: reporter, first, probe, isIdle: diskRandom.chance(1, in: 3)) {
      // A single bad link is named from either end.
      $0.code == sickness.code && ($0.node == sick.id || $0.message.contains("path to \(sick.id):"))
    }
    let fault = "\(sickness) of \(sick.id)"
    try require(seen.isNamed, "named: the status does not show the \(fault)")
    try require(seen.moves <= 1, "calm: \(seen.moves) changes of leader after the \(fault)")
    if !isNeeded { try require(medianWrite(probe) <= limit, "fast: writes wait for the \(fault)") }
    reach(seen.moves > 0 ? .sickLeaderReplaced : .sickNodeEndured)
    guard let status = try status(of: reporter) else { return }
    try checkToleratedFailures(of: status, from: reporter, probe)
    let isWarned = ClusterAssessment(status).problems.contains {
      $0.code == .failoverSlow || $0.code == .writesSlow
    }
    guard !isWarned, status.nodes.first(where: { $0.id == sick.id })?.reachable == true else {
      return
    }
    try run(until: now + .seconds(5))
    try require(medianWrite(probe) <= limit, "true: writes are slow, and the status did not warn")
  }

  private func checkEquallySlowNodes(
    _ sickness: Sickness, _ voters: [SimulatedNode], _ leader: SimulatedNode, _ probe: Int
  ) throws(SimulationViolation) {
    inflict(sickness, on: voters)
    let seen = try observe(from: leader, leader, probe, isIdle: false) { _ in false }
    try require(seen.moves == 0, "calm: the leader changes, although all nodes are equally slow")
    try require(!voters.contains(where: \.isAvoided), "calm: one of equally slow nodes is avoided")
    reach(.equallySlowNodes)
  }

  /// Returns the remaining voters, which include the first two.
  private func crashSpareVoters(_ voters: [SimulatedNode]) -> [SimulatedNode] {
    let needed = Quorum.size(of: voters.count)
    for node in voters.dropFirst(needed) {
      crash(node, .power)
      node.isPermanentlyDown = true
    }
    return Array(voters.prefix(needed))
  }

  private func inflict(_ sickness: Sickness, on sick: [SimulatedNode]) {
    let syncDelay = diskRandom.span(
      from: parameters.syncMean * 6 + .milliseconds(50), to: .seconds(1))
    let loss: UInt64 = [5, 20].pick(&diskRandom)
    note("!!", "\(sick.map(\.id)) fall sick: \(sickness), \(syncDelay.milliseconds) ms, \(loss) %")
    for node in sick {
      let paths = nodes.flatMap {
        [(node.nodeIndex, $0.nodeIndex), ($0.nodeIndex, node.nodeIndex)]
      }
      switch sickness {
      case .slowDisk: node.syncDelay = syncDelay
      case .hungDisk: node.hungDiskEvents = []
      case .starvation: starve(node)
      case .loss: for (from, to) in paths { network[from, to].lossPercent = loss }
      case .delay:
        for (from, to) in paths { network[from, to].addedDelay = settings.minElectionTimeout / 4 }
      case .largePackets: for (from, to) in paths { network[from, to].dropsProbes = true }
      }
    }
  }

  /// Lets the replica run for a tenth of the time, in pauses that cause no election.
  private func starve(_ node: SimulatedNode) {
    let period = settings.minElectionTimeout / 3
    guard node.isUp else { return }
    (node.pausedUntil, node.unresponsiveSince) = (now + period * 9 / 10, now)
    schedule(.resume(node.nodeIndex), in: period * 9 / 10)
    schedule(at: now + period) { [unowned self, unowned node] in starve(node) }
  }

  private func observe(
    from reporter: SimulatedNode, _ first: SimulatedNode, _ probe: Int, isIdle: Bool,
    names: (ClusterAssessment.Problem) -> Bool
  ) throws(SimulationViolation) -> Observation {
    var seen = Observation(leader: first)
    let start = now
    while now < start + Self.sicknessCost {
      if !seen.isNamed, now < start + .seconds(20), let status = try status(of: reporter) {
        seen.isNamed = ClusterAssessment(status).problems.contains(where: names)
      }
      if !isIdle { _ = try write(probe, now + .seconds(1), [leader ?? reporter]) }
      try run(until: now + .milliseconds(500))
      if let leader, leader !== seen.leader { (seen.leader, seen.moves) = (leader, seen.moves + 1) }
    }
    return seen
  }

  private func medianWrite(_ probe: Int) throws(SimulationViolation) -> TimeSpan {
    var times: [TimeSpan] = []
    for _ in 0..<15 {
      let start = now
      let isWritten = try write(
        probe, now + .seconds(2), leader.map { [$0] } ?? nodes.filter(\.isUp))
      times.append(isWritten ? now.since(start) : .seconds(3600))
      try run(until: now + diskRandom.span(from: .zero, to: .milliseconds(200)))
    }
    return times.sorted()[times.count / 2]
  }

  private func require(_ condition: Bool, _ message: String) throws(SimulationViolation) {
    guard !condition else { return }
    throw SimulationViolation(message + nodes.map { "\n  " + describe($0) }.joined())
  }
}
