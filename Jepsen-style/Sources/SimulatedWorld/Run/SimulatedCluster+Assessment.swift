internal import ClientProtocol
internal import ClusterHealth
internal import Determinism
internal import Exemptions
internal import Faults
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts
internal import SimulatedStorage

// Checks `ClusterAssessment` against what clients get, under faults that last.
extension SimulatedCluster {
  /// How long the assessment may be wrong after a write has met a fault.
  private static var assessmentLag: TimeSpan { .seconds(5) }

  private enum LastingFault: CaseIterable { case crash, isolation, hungDisk, fullDisk, fullMemory }

  /// Ends a quarter of the runs, and the check of a sick node another quarter.
  func runAssessmentPhase() throws(SimulationViolation) {
    guard !fencesStayOpen, !parameters.examinesHosts, !parameters.pinsAddresses,
      isClockDriftBounded, diskRandom.chance(1, in: 2)
    else { return }
    for node in nodes { repairDisk(of: node) }
    try heal(restartRemainingNodes())
    guard try waitForConvergence() else { return }
    guard !isChangingMembers, let membership else { return exempt(.membershipIsChanging) }
    let members = nodes.filter { $0.isUp && membership.members[$0.id] != nil }
    if diskRandom.chance(1, in: 2) { return try checkSickNode(among: members) }
    // Faults of one kind meet more often than chance would have them.
    let common = LastingFault.allCases.pick(&diskRandom)
    for node in members where diskRandom.chance(2, in: 5) {
      inflict(
        diskRandom.chance(2, in: 3) ? common : LastingFault.allCases.pick(&diskRandom), on: node)
    }
    let probe = makeProbe()
    guard let reporter = members.filter(\.isUp).shuffled(&diskRandom).first else { return }
    try checkWorkingClaims(of: reporter, probe)
    guard let status = try status(of: reporter) else { return }
    try checkToleratedFailures(of: status, from: reporter, probe)
  }

  private func inflict(_ fault: LastingFault, on node: SimulatedNode) {
    note("!!", "\(node.id) has a lasting fault: \(fault)")
    switch fault {
    case .crash:
      crash(node, .power)
      node.isPermanentlyDown = true
    case .isolation:
      for peer in nodes where peer !== node {
        network[node.nodeIndex, peer.nodeIndex].isPartitioned = true
        network[peer.nodeIndex, node.nodeIndex].isPartitioned = true
      }
    case .hungDisk: node.hungDiskEvents = []
    case .fullDisk: node.disk.capacity = node.disk.used
    case .fullMemory: _ = exhaustMemory(node, .seconds(3600))
    }
  }

  func status(of node: SimulatedNode) throws(SimulationViolation) -> ClusterStatus? {
    lastStatus = nil
    _ = sendOperatorRequest(node, .clusterStatus)
    try run(until: now + .seconds(2)) { self.lastStatus != nil }
    if lastStatus == nil { exempt(.statusUnanswered) }
    return lastStatus
  }

  /// Keeps using the cluster through `reporter` for three times the allowed lag, and reports a
  /// claim that clients have contradicted for longer than that lag.
  private func checkWorkingClaims(of reporter: SimulatedNode, _ probe: Int)
    throws(SimulationViolation)
  {
    var untrueSince: [String: Instant] = [:]
    let end = now + Self.assessmentLag * 3
    while now < end {
      let start = now
      guard let status = try status(of: reporter) else { return }
      let health = ClusterAssessment(status)
      let isWritten = try write(probe, now + settings.maxElectionTimeout * 2, [reporter])
      var untrue = unreachableAddresses(in: status, health)
      if health.writes == .working, !isWritten { untrue.append("writes") }
      if health.writes == .failing, isWritten {
        if clients[probe].target == reporter.nodeIndex {
          untrue.append("the failure of writes")
        } else {
          exempt(.writeServedByAnotherNode)
        }
      }
      if health.writes != .working, !health.verdict.isOutage { untrue.append("the verdict") }
      if health.verdict.isOutage { reach(.outageAssessed) }
      untrueSince = Dictionary(uniqueKeysWithValues: untrue.map { ($0, untrueSince[$0] ?? now) })
      if let claim = untrue.first(where: {
        start > untrueSince[$0, default: now] + Self.assessmentLag
      }) {
        throw SimulationViolation(
          "untrue assessment of \(claim) at \(reporter.id): \(health.verdict), \(health.problems)"
            + nodes.map { "\n  " + describe($0) }.joined())
      }
      try run(until: now + .milliseconds(500))
    }
  }

  private func unreachableAddresses(in status: ClusterStatus, _ health: ClusterAssessment)
    -> [String]
  {
    let served = (status.addresses ?? []).filter { $0.state == .serving }.map(\.address)
    let lost = served.filter { IPAddress($0).map { fleet?.isReachable($0) == false } == true }
    return lost + (health.vip == .working && vipHolders.isEmpty ? ["the VIP"] : [])
  }

  /// Fails as many working voters as the assessment tolerates, and expects writes to go on.
  func checkToleratedFailures(
    of status: ClusterStatus, from reporter: SimulatedNode, _ probe: Int
  ) throws(SimulationViolation) {
    let health = ClusterAssessment(status)
    guard health.toleratedFailures > 0, health.writes == .working, !isChangingMembers else {
      return
    }
    let voters = status.nodes.filter { $0.isVoter && $0.reachable }.map { node($0.id) }
    let lost = voters.shuffled(&diskRandom).prefix(health.toleratedFailures)
    for node in lost { inflict(.crash, on: node) }
    reach(.toleratedBesideFaults)
    for node in nodes where node.process?.replica.isDiskFull == false && node.disk.capacity < .max {
      node.disk.capacity = .max
      exempt(.diskSpaceReturnedBeforeFailures)
    }
    let survivors = voters.filter(\.isUp)
    let isWritten = try succeeds(among: survivors) { (nodes, end) throws(SimulationViolation) in
      try self.write(probe, end + Self.assessmentLag, nodes)
    }
    guard !isWritten else { return }
    throw SimulationViolation(
      "untrue assessment at \(reporter.id): \(health.toleratedFailures) may fail, but nothing is "
        + "written without \(lost.map(\.id))" + nodes.map { "\n  " + describe($0) }.joined())
  }
}
