internal import ClientProtocol
internal import Determinism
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
    if nodes.shuffled(&diskRandom).contains(where: restoreBackup) {
      statistics.faults.add(.oldCopy)
    }
    for _ in 0...diskRandom.below(5) { try writeUnderStableLeader(probe) }
    // The cluster status reports how many voters may fail. In half of the simulations, test that
    // number without waiting for convergence, because it must be correct even while nodes are
    // catching up.
    guard diskRandom.chance(1, in: 2) else { return try checkReportedFaultTolerance(probe) }
    guard try waitForConvergence() else { return }
    statistics.offices += 1
    try checkReportedFaultTolerance(probe)
  }

  private func writeUnderStableLeader(_ probe: Int) throws(SimulationViolation) {
    guard let leader, let term = leader.process?.view.term else { return }
    // Keep retrying while the cluster makes progress. The nodes may first have to reconnect, which
    // can take longer than a short election timeout.
    let isWritten = try succeeds(among: nodes.filter(\.isUp)) {
      (liveNodes, end) throws(SimulationViolation) in
      try self.write(probe, end, liveNodes)
    }
    if isWritten { return }
    guard self.leader === leader, leader.process?.view.term == term else { return }
    throw SimulationViolation(
      "in office: \(leader.id) leads \(term), and nothing is written" + nodeDescriptions)
  }

  /// Waits for all running nodes to converge, and returns whether they did. Throws if replication
  /// stalls while the leader stays the same. Returns false if the leader is lost; the later
  /// liveness phase checks that a new one is elected.
  func waitForConvergence() throws(SimulationViolation) -> Bool {
    var progress = CatchUpProgress()
    for _ in 0..<Self.attempts {
      let term = leader?.process?.view.term
      try run(until: now + timeout) { self.hasConverged }
      if hasConverged { return true }
      if hasAdvanced(nodes, since: &progress) { continue }
      guard let leader, leader.process?.view.term == term else { return false }
      throw SimulationViolation(
        "in office: \(leader.id) leads on and does not bring everybody into step: "
          + (difference(among: nodes.filter(\.isUp)) ?? "they are equal") + nodeDescriptions)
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
    guard !isChangingMembers, let target = nodes.filter(\.isUp).shuffled(&diskRandom).first,
      let membership
    else { return }
    lastStatus = nil
    _ = sendOperatorRequest(target, .clusterStatus)
    try run(until: now + .seconds(2)) { self.lastStatus != nil }
    guard let status = lastStatus, status.canLose > 0, !isChangingMembers else { return }
    let voters = nodes.filter { $0.isUp && membership.isVoter($0.id) }
    let lost = Array(voters.shuffled(&diskRandom).prefix(status.canLose))
    note("!!", "\(target.id) says that \(status.canLose) may fail: \(lost.map(\.id)) do")
    for node in lost {
      crash(node, .power)
      node.isPermanentlyDown = true
    }
    statistics.promisesTried += 1
    let isWritten = try succeeds(among: nodes.filter(\.isUp)) {
      (liveNodes, end) throws(SimulationViolation) in
      try self.write(probe, end, liveNodes)
    }
    guard isWritten else {
      throw SimulationViolation(
        "status: \(target.id) said that \(status.canLose) more may fail; without "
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
    else { return }
    let victim = voters.pick(&diskRandom)
    requestChange(.demote(victim), of: leader)
    try run(until: now + settings.electionMost * 2)
    if membership?.isVoter(victim) == true { statistics.demotionsRejected += 1 }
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
