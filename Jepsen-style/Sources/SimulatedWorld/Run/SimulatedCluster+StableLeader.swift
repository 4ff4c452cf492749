internal import ClientProtocol
internal import ClusterHealth
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes

// Checks that one leader brings every reachable voter up to date. Elections are disabled, because
// they reset replication progress and would hide a stuck follower.
extension SimulatedCluster {
  func runStableLeaderPhase() throws(SimulationViolation) {
    guard parameters.keepsLeader else { return }
    note("!!", "heals everybody; the leader has to bring them into step")
    try heal(nodes)
    guard try waitForConvergence() else { return }
    mayCampaign = false
    defer { mayCampaign = true }
    let probe = makeProbe()
    if nodes.shuffled(&diskRandom).contains(where: restoreOldCopy) {
      statistics.faults.add(.oldCopy)
    }
    for _ in 0...diskRandom.below(5) { try writeUnderStableLeader(probe) }
    // The cluster status reports how many voters may fail. In half of the simulations, test that
    // number without waiting for convergence, because it must be correct even while nodes are
    // catching up.
    guard diskRandom.chance(1, in: 2) else { return try checkReportedFaultTolerance(probe) }
    guard try waitForConvergence() else { return }
    reach(.stableLeaderConverged)
    try checkReportedFaultTolerance(probe)
  }

  private func writeUnderStableLeader(_ probe: Int) throws(SimulationViolation) {
    guard let leader, let term = leader.process?.view.term else {
      return exempt(.leaderLostWithoutElections)
    }
    // Keep retrying while the cluster makes progress. The nodes may first have to reconnect, which
    // can take longer than a short election timeout.
    let isWritten = try succeeds(among: nodes.filter(\.isUp)) {
      (liveNodes, end) throws(SimulationViolation) in
      try self.write(probe, end, liveNodes)
    }
    if isWritten { return }
    guard self.leader === leader, leader.process?.view.term == term else {
      return exempt(.leaderLostWithoutElections)
    }
    throw SimulationViolation(
      "in office: \(leader.id) leads \(term), and nothing is written" + nodeDescriptions)
  }

  /// Waits for all running nodes to converge, for as long as they keep catching up.
  /// - Returns: False if there is no leader, and an exemption says why none can be elected.
  func waitForConvergence() throws(SimulationViolation) -> Bool {
    var progress = startCatchUp(of: nodes)
    for _ in 0..<Self.attempts {
      let start = now
      try run(until: now + timeout) { self.hasConverged }
      if hasConverged { return true }
      if keepsPace(nodes, &progress) || awaitsStalledVote(since: start) { continue }
      guard start < degradedSyncEnd else { break }
      exempt(.degradedSyncAwaited)
    }
    let running = nodes.filter(\.isUp)
    if let leader {
      throw SimulationViolation(
        "in office: \(leader.id) leads on and does not bring everybody into step: "
          + (difference(among: running) ?? "they are equal") + nodeDescriptions)
    }
    if !mayCampaign {
      exempt(.leaderLostWithoutElections)
    } else if canElect(running) {
      throw SimulationViolation("liveness: the healed cluster elects no leader" + nodeDescriptions)
    } else {
      try requireDiskFaultsToBlock(running)
    }
    return false
  }

  private var hasConverged: Bool {
    // Do the cheap checks first.
    guard leader != nil, let membership,
      nodes.allSatisfy({ node in
        node.process.map {
          $0.view.applied == oracle.lastCommitted || membership.members[node.id] == nil
        }
          ?? true
      })
    else { return false }
    return difference(among: nodes.filter(\.isUp)) == nil
  }

  /// One diagnostic line per node.
  private var nodeDescriptions: String { nodes.map { "\n  " + describe($0) }.joined() }

  // MARK: Reported fault tolerance

  /// Reads from the cluster status how many voter failures can be tolerated, crashes that many
  /// voters, and checks that writes still succeed.
  private func checkReportedFaultTolerance(_ probe: Int) throws(SimulationViolation) {
    mayCampaign = true
    guard !isChangingMembers else { return exempt(.membershipIsChanging) }
    guard let target = nodes.filter(\.isUp).shuffled(&diskRandom).first, let membership else {
      return exempt(.noLeaderAtStartOfCheck)
    }
    lastStatus = nil
    _ = sendOperatorRequest(target, .clusterStatus)
    try run(until: now + .seconds(2)) { self.lastStatus != nil }
    guard let status = lastStatus else { return exempt(.statusUnanswered) }
    let tolerated = ClusterAssessment(status).toleratedFailures
    guard tolerated > 0 else { return }
    guard !isChangingMembers else { return exempt(.membershipIsChanging) }
    let voters = nodes.filter { $0.isUp && membership.isVoter($0.id) }
    let lost = Array(voters.shuffled(&diskRandom).prefix(tolerated))
    note("!!", "\(target.id) says that \(tolerated) may fail: \(lost.map(\.id)) do")
    for node in lost {
      crash(node, .power)
      node.isPermanentlyDown = true
    }
    reach(.faultToleranceTried)
    let isWritten = try succeeds(among: nodes.filter(\.isUp)) {
      (liveNodes, end) throws(SimulationViolation) in
      try self.write(probe, end, liveNodes)
    }
    guard isWritten else {
      throw SimulationViolation(
        "status: \(target.id) said that \(tolerated) more may fail; without "
          + "\(lost.map(\.id)) nothing is written" + nodeDescriptions)
    }
    if diskRandom.chance(1, in: 2) { try demoteLiveVoter(probe) }
    for node in lost { node.isPermanentlyDown = false }
    try heal(nodes)
  }

  /// Requests the demotion of a live voter while the cluster can tolerate no further failure.
  /// Checks that writes still succeed, whether or not the request is accepted.
  private func demoteLiveVoter(_ probe: Int) throws(SimulationViolation) {
    guard let leader, let voters = membership?.voters.filter({ node($0).isUp }), !voters.isEmpty
    else { return exempt(.noLeaderAtStartOfCheck) }
    let victim = voters.pick(&diskRandom)
    requestChange(.demote(victim), of: leader)
    try run(until: now + settings.maxElectionTimeout * 2)
    if membership?.isVoter(victim) == true { reach(.demotionRejected) }
    let isWritten = try succeeds(among: nodes.filter(\.isUp)) {
      (liveNodes, end) throws(SimulationViolation) in
      try self.write(probe, end, liveNodes)
    }
    guard isWritten else {
      throw SimulationViolation(
        "membership: nothing is written after demoting \(victim)" + nodeDescriptions)
    }
  }

  var isChangingMembers: Bool {
    membershipRequests.contains { now < $0.until } || possibleMemberships().contains { $0.isJoint }
      || possibleMemberships().count > 1
  }
}
