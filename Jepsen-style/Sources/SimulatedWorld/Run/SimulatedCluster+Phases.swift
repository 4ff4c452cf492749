internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import Histories
internal import KeyValueStore
internal import Properties
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedHosts
internal import SimulatedStorage

// A simulation has two phases. In the safety phase, clients send requests while faults are
// injected. In the liveness phase, faults are healed on a random quorum of nodes only, and that
// quorum must make progress, whether the other nodes are degraded or down.
extension SimulatedCluster {
  func runSafetyPhase() throws(SimulationViolation) {
    let end = now + parameters.safety
    try takeCopies(before: end)
    try run(until: end)
    isSafetyPhase = false
    safetyEnded = now
    fleet?.nemesis.stop()
    fleet?.segment.heartbeatLossPercent = 0
    fleet?.exclusivity.areReportsTimely = false
    try awaitRewrites()
  }

  /// Heals a quorum of nodes and checks that it elects a leader, commits a write and converges.
  /// None of these stages may go ten election timeouts without progress. Then checks the client
  /// histories.
  func runLivenessPhase() throws(SimulationViolation) {
    if diskRandom.chance(1, in: 2) {
      try requireProgressBesideDegradedNodes(pickQuorum(isMinimal: true))
    }
    var quorum = try healQuorum()
    if !canElect(quorum) { quorum = try reinforce(.quorumCannotElect) }
    if !canElect(quorum) {
      try run(until: now + timeout) { self.canElect(quorum) }
      guard canElect(quorum) else {
        try requireDiskFaultsToBlock(quorum)
        return try checkHistories()
      }
      exempt(.repairAwaited)
    }
    let probe = makeProbe()
    try requireEventually("no write", of: &quorum) { (subset, end) throws(SimulationViolation) in
      try self.write(probe, end, subset)
    }
    try requireEventually("no convergence", of: &quorum) {
      (subset, end) throws(SimulationViolation) in
      try self.run(until: end) { self.areClientsIdle && self.difference(among: subset) == nil }
      return self.difference(among: subset) == nil
    }
    try requireEventually("nobody has the address", of: &quorum) {
      (_, end) throws(SimulationViolation) in
      let isSettled = try self.poll(until: end + Self.gracePeriod) { self.isAddressSettled }
      guard !isSettled, self.isVIPServed else { return isSettled }
      self.exempt(.standbyBackoffAwaited)
      return try self.poll(until: self.now + Self.pathBackoff) { self.isAddressSettled }
    }
    if leader.map(isWitness) == true { exempt(.onlyWitnessSurvives) }
    try healServices()
    try requireServiceAddressesSettled(of: &quorum)
    if try interruptMove() { try requireServiceAddressesSettled(of: &quorum) }
    try checkAddressesAreStable()
    moveWatchersToMembers()
    try requireEventually("a watch is not told everything", of: &quorum) {
      (_, end) throws(SimulationViolation) in
      try self.run(until: end) { self.areWatchersCaughtUp }
      return self.areWatchersCaughtUp
    }
    try requireEventually("a request leaves something behind", of: &quorum) {
      (subset, end) throws(SimulationViolation) in
      // Wait before reporting a leak, because the last client requests may still be in progress.
      try self.run(until: end + Self.gracePeriod) { self.leakedRequests(at: subset) == nil }
      if let leaked = self.leakedRequests(at: subset) { self.note("!!", leaked) }
      return self.leakedRequests(at: subset) == nil
    }
    try checkLeasesExpire()
    try readAllKeys(probe, quorum)
    try checkHistories()
    if parameters.examinesHosts { return try examineHosts() }
    // A third of the runs end with planned work, and a sixth with a failover on slow disks.
    guard !fencesStayOpen else { return }
    if clientRandom.chance(1, in: 2) { try checkHealedCluster() }
    // These scenarios take long, and concern few seeds.
    let isBalanced = serviceAddresses.contains { !$0.options.balancers.isEmpty }
    guard parameters.pinsAddresses || isBalanced else { return }
    guard isClockDriftBounded else { return exempt(.addressScenarioUnderClockDrift) }
    for node in nodes { repairDisk(of: node) }
    // A pin's scenario has three endings, and a few hundred seeds must reach each.
    if parameters.pinsAddresses { for _ in 0..<2 { try checkPins() } }
    if isBalanced { try checkFailovers() }
  }

  /// Accepts that these nodes cannot elect a leader only if disks were corrupted or lost. Crashes
  /// alone must never block an election, whatever they tear.
  func requireDiskFaultsToBlock(_ subset: [SimulatedNode]) throws(SimulationViolation) {
    let report = "blocked" + subset.map { "\n  " + describe($0) }.joined()
    guard parameters.weights.hasDecay || nodes.contains(where: hasUnreliableDisk) else {
      throw SimulationViolation("liveness: \(report)")
    }
    note("!!", report)
    exempt(.electionBlockedByDiskFaults)
  }

  private func reinforce(_ exemption: SimulatorExemption) throws(SimulationViolation)
    -> [SimulatedNode]
  {
    exempt(exemption)
    statistics.reinforced += 1
    return try restartRemainingNodes()
  }

  private func examineHosts() throws(SimulationViolation) {
    if parameters.electsHolders, isClockDriftBounded, clientRandom.chance(1, in: 2) {
      var quorum = try healAllHosts()
      try checkElectionsOutliveQuorum()
      return try requireServiceAddressesSettled(of: &quorum)
    }
    if parameters.pinsAddresses { return try checkPins() }
    var quorum = try healAllHosts()
    try checkHostsAtRest()
    try checkStopHandsOver()
    try requireServiceAddressesSettled(of: &quorum)
    if clientRandom.chance(1, in: 3), try checkSilentFault() { return }
    try checkStandbyTakesOver()
    if let span = fleet?.nemesis.injectLastingFaults() { try run(until: now + span) }
  }

  private func checkPins() throws(SimulationViolation) {
    var quorum = try healAllHosts()
    try checkPinOutlivesQuorum()
    try requireServiceAddressesSettled(of: &quorum)
  }

  private func checkFailovers() throws(SimulationViolation) {
    var quorum = try healAllHosts()
    try checkStopHandsOver()
    try requireServiceAddressesSettled(of: &quorum)
    try checkStandbyTakesOver()
  }

  private func healAllHosts() throws(SimulationViolation) -> [SimulatedNode] {
    for node in nodes { node.host?.programs.isHookBroken = false }
    var quorum = try restartRemainingNodes()
    try heal(quorum)
    // Outside `hosts`, a node that returns may be far behind, or need a repair.
    if !parameters.examinesHosts { _ = try waitForConvergence() }
    try requireServiceAddressesSettled(of: &quorum)
    return quorum
  }

  private func checkHealedCluster() throws(SimulationViolation) {
    try heal(restartRemainingNodes())
    guard try waitForConvergence() else { return }
    // A node that has just started does not vote yet.
    try run(until: now + settings.maxElectionTimeout * 2)
    guard !isChangingMembers else { return exempt(.membershipIsChanging) }
    if clientRandom.chance(1, in: 3) { return try requireFailoverOnSlowDisks() }
    try MaintenanceChecker(self).run()
  }

  private func requireServiceAddressesSettled(of quorum: inout [SimulatedNode])
    throws(SimulationViolation)
  {
    try requireEventually("a service address has no holder", of: &quorum) {
      (_, end) throws(SimulationViolation) in
      if try self.poll(until: end + Self.longestPenalty, for: { self.areServicesSettled }) {
        return true
      }
      self.traceServiceAddresses()
      return false
    }
  }

  /// Adds a client for the simulator's own liveness checks and returns its index. This client
  /// contacts only the node in its `leaderHint`.
  func makeProbe() -> Int {
    let probe = clients.count
    clients.append(SimulatedClient(probe, parameters, &clientRandom))
    clients[probe].isProbe = true
    return probe
  }

  private func requireEventually(
    _ message: String, of quorum: inout [SimulatedNode],
    _ attempt: ([SimulatedNode], Instant) throws(SimulationViolation) -> Bool
  ) throws(SimulationViolation) {
    if try succeeds(among: quorum, attempt) { return }
    let lostMembership: SimulatorExemption? =
      hasLostMembership(quorum) ? .quorumLostMembership : nil
    if let exemption = reconfigurationThatTookMajority(quorum) ?? lostMembership {
      quorum = try reinforce(exemption)
      if try succeeds(among: quorum, attempt) { return }
    }
    throw SimulationViolation(
      "liveness: \(message) within \(timeout.milliseconds) ms among \(quorum.map(\.id)): "
        + (difference(among: quorum) ?? "they are equal")
        + quorum.map { "\n  " + describe($0) }.joined())
  }

  // Repeats `attempt` until it succeeds, for as long as the nodes catch up at the rate that their
  // disks allow. Otherwise returns false after ten election timeouts.
  func succeeds(
    among quorum: [SimulatedNode],
    _ attempt: ([SimulatedNode], Instant) throws(SimulationViolation) -> Bool
  ) throws(SimulationViolation) -> Bool {
    var progress = startCatchUp(of: quorum)
    for _ in 0..<Self.attempts {
      let (start, awaitsDisk, wasLed) = (now, now < degradedSyncEnd, leader != nil)
      if try attempt(quorum, now + timeout) { return true }
      if keepsPace(quorum, &progress) { continue }
      if awaitsDisk {
        exempt(.degradedSyncAwaited)
      } else if !awaitsStalledVote(since: start, wasLed: wasLed) {
        return false
      }
    }
    return false
  }

  /// Whether an election may still have been held back at `start` (decision 80). Counts that.
  func awaitsStalledVote(since start: Instant, wasLed: Bool = true) -> Bool {
    guard leader == nil || !wasLed, start < stalledVoteWaitEnd else { return false }
    exempt(.stalledVoteAwaited)
    return true
  }

  func startCatchUp(of subset: [SimulatedNode]) -> CatchUpProgress {
    // A step takes a read, a sync and a round trip. This allows each four times its mean.
    let step = (parameters.syncMean * 2 + .milliseconds(4)) * 4
    return CatchUpProgress(
      entries: entryCount(subset), chunks: snapshotChunks(subset),
      stepsPerPeriod: Int(timeout.nanoseconds / step.nanoseconds))
  }

  /// Whether the nodes have appended, applied or received enough to be given another period.
  func keepsPace(_ subset: [SimulatedNode], _ progress: inout CatchUpProgress) -> Bool {
    progress.earnsPeriod(entries: entryCount(subset), chunks: snapshotChunks(subset))
  }

  private func entryCount(_ subset: [SimulatedNode]) -> Int {
    subset.reduce(oracle.written.count) {
      $0 + Int($1.process?.view.applied.number ?? 0) + Int($1.logEnd.index.number)
    }
  }

  /// The chunks of unfinished snapshot transfers that these nodes have stored. The leader's count
  /// returns to zero at each rejected append, although the transfer resumes where it was.
  private func snapshotChunks(_ subset: [SimulatedNode]) -> Int {
    guard case .leader(let leadership)? = leader?.process?.replica.state.core.role else { return 0 }
    return subset.reduce(0) { sum, node in
      guard case .snapshotting(let transfer)? = leadership.progress[node.id]?.flow,
        let incoming = node.process?.snapshots.incoming,
        incoming.position == transfer.snapshot.position
      else { return sum }
      return sum + Int(incoming.bytes) / parameters.chunkBytes
    }
  }

  // Whether the healed nodes in `quorum` are no longer a majority because of a membership change
  // that was in progress when they were chosen. This is not a bug: the change may have removed a
  // healthy voter, or promoted a learner that has since crashed.
  private func reconfigurationThatTookMajority(_ quorum: [SimulatedNode]) -> SimulatorExemption? {
    if possibleMemberships().allSatisfy({ isQuorum(quorum, of: $0) }) { return nil }
    if crashedPromotableLearner { return .quorumLostToPromotion }
    return membershipRequests.contains { safetyEnded < $0.until }
      ? .quorumLostToReconfiguration : nil
  }

  // Whether no leader can be elected because corruption has destroyed a node's configuration entry,
  // so that the node cannot vote. The simulator may have picked such a node for the quorum while it
  // was shutting down, because the corruption is detected only at restart.
  private func hasLostMembership(_ quorum: [SimulatedNode]) -> Bool {
    !canElect(quorum)
      && quorum.compactMap(\.process).contains {
        $0.view.hasCorruptEntries && $0.replica.state.core.membership == nil
      }
  }

  // Describes how the states of these nodes differ, or returns nil if they have converged. Ignores
  // nodes that are not cluster members.
  func difference(among quorum: [SimulatedNode]) -> String? {
    guard let membership else { return "nobody knows who belongs to the cluster" }
    return convergenceProblem(of: quorum.filter { membership.members[$0.id] != nil })
  }

  var timeout: TimeSpan { settings.maxElectionTimeout * 10 }
  static var attempts: Int { 40 }
  // Extra waiting time in liveness checks, long enough for the kernel to expire a floating IP on
  // its previous holder.
  private static var gracePeriod: TimeSpan { .seconds(5) }
  // A host that has given up an address for failed probes is no standby for this long.
  private static var pathBackoff: TimeSpan { .seconds(30) }
  // A host whose unit has failed stays ineligible for the stop timeout plus 10 s.
  private static var longestPenalty: TimeSpan { .seconds(15) }

  var areClientsIdle: Bool { clients.allSatisfy { $0.operation == nil } }

  /// Picks random nodes that form a quorum in every configuration that may be in effect. Nodes
  /// whose disks must be replaced are never picked.
  private func pickQuorum(isMinimal: Bool = false) throws(SimulationViolation) -> [SimulatedNode] {
    // Exclude nodes that have lost synced data. A disk that ignored a sync loses data only if the
    // machine also lost power.
    let candidates = nodes.filter {
      !$0.mustReplaceDisk && !($0.lostPower && $0.disk.hasIgnoredSync)
    }
    guard let quorum = randomQuorum(from: candidates, isMinimal: isMinimal) else {
      throw SimulationViolation(
        "no quorum is left of \(describeVoters(possibleMemberships()))"
          + nodes.map { "\n  " + describe($0) }.joined())
    }
    return quorum
  }

  /// Ends the faults of a random quorum, and stops all other nodes.
  private func healQuorum() throws(SimulationViolation) -> [SimulatedNode] {
    let quorum = try pickQuorum()
    note("!!", "heals \(quorum.map(\.id)) for good; the others stay dead")
    let memberships = possibleMemberships()
    for node in nodes where !quorum.contains(where: { $0 === node }) {
      crashedPromotableLearner =
        crashedPromotableLearner
        || (node.isUp && memberships.contains { $0.isBecomingVoter(node.id) })
      crash(node, .power)
      node.isPermanentlyDown = true
    }
    try heal(quorum)
    return quorum
  }

  /// Ends all faults on and between these nodes.
  func heal(_ subset: [SimulatedNode]) throws(SimulationViolation) {
    network.healPermanently()
    for node in subset {
      try heal(node)
      for peer in subset where peer !== node { restore(node.nodeIndex, peer.nodeIndex) }
    }
    for index in clients.indices { clients[index].leaderHint = nil }
    try runReadyNodes()
    // A node that was told to stop while it was frozen can exit as soon as it thaws.
    for node in subset where !node.isUp { try start(node) }
    try finishRestarts(of: subset)
  }

  private func heal(_ node: SimulatedNode) throws(SimulationViolation) {
    node.disk.capacity = .max
    node.disk.ignoresSyncs = false
    node.disk.failsNextSync = false
    node.disk.failsNextWrite = false
    node.stalledUntil = now
    if node.isUp, node.syncEnd > now + settings.maxElectionTimeout {
      degradedSyncEnd = max(degradedSyncEnd, node.syncEnd)
      // A vote that queues behind this sync counts as stalled too.
      let abstention = min(node.syncEnd.since(now), .seconds(4))
      stalledVoteWaitEnd = max(stalledVoteWaitEnd, node.syncEnd + abstention)
    }
    memoryRestored(node)
    if let snapshots = node.process?.snapshots {
      // Reschedule slow snapshot jobs at normal disk speed.
      for lane in SimulatedSnapshotWorker.JobQueue.allCases where snapshots.isBusy(lane) {
        beginSnapshot(node, lane)
      }
    }
    node.pendingCrash = nil
    if node.pausedUntil != nil {
      node.pausedUntil = now
      resume(node)
    }
    if !node.isUp { try start(node) }
    // Upgrade a node that still runs the old binary, because its peers would otherwise reject it. A
    // node can miss the upgrade if it was not a member when the cluster's feature level was raised.
    if isLevelRaised, node.supportedLevel < .newest { upgrade(node) }
  }

  func restartRemainingNodes() throws(SimulationViolation) -> [SimulatedNode] {
    note("!!", "the other nodes come back")
    for node in nodes where node.isPermanentlyDown {
      node.isPermanentlyDown = false
      try heal(node)
    }
    try runReadyNodes()
    return nodes.filter(\.isUp)
  }

  // Restores a connection: sends the frames queued by a stall, and resets the connection at once if
  // it was about to break, or if a delayed frame would go on blocking it.
  private func restore(_ from: Int, _ to: Int) {
    let isBlocked = network[from, to].lastArrival > now + settings.maxElectionTimeout * 2
    if isBlocked { network[from, to].lastArrival = now }
    if isBlocked || network[from, to].isBreaking { disconnect(from, to, reset: true) }
    let waiting = network[from, to].waiting
    network[from, to].waiting = []
    for frame in waiting { resend(frame, from, to) }
    redial(from, to)
  }

  /// Tries a probe write on each node in turn until one is acknowledged or the deadline passes.
  func write(
    _ probe: Int, _ deadline: Instant, _ quorum: [SimulatedNode]
  ) throws(SimulationViolation) -> Bool {
    while now < deadline {
      if clients[probe].operation == nil {
        let task = SimulatedClient.OperationKind.write(key: 0, value: newValue())
        begin(task, client: probe)
        recordInvocation(task, client: probe)
        let members = quorum.filter { membership?.members[$0.id] != nil }
        let targets = members.isEmpty ? quorum : members
        clients[probe].leaderHint = targets[Int(nextValue) % targets.count].nodeIndex
        sendAttempt(probe)
      }
      try run(until: deadline) { self.clients[probe].operation == nil }
      if clients[probe].operation == nil, clients[probe].lastOperationSucceeded { return true }
    }
    return false
  }

  // Adds a final read of every key to the history, so that lost writes are detected.
  private func readAllKeys(_ probe: Int, _ quorum: [SimulatedNode]) throws(SimulationViolation) {
    for key in 0..<parameters.keys {
      var targets = quorum
      for attempt in 1... {
        let target = targets[(Int(key) + attempt - 1) % targets.count]
        if try read(key, probe, at: target) { break }
        guard attempt < 5 else {
          throw SimulationViolation("liveness: no read of \(key) succeeds at \(quorum.map(\.id))")
        }
        let members = quorum.filter { membership?.members[$0.id] != nil }
        if members.contains(where: { $0 === target }) { exempt(.finalReadRepeated) }
        if !members.isEmpty { targets = members }
        try run(until: now + settings.maxElectionTimeout)
      }
    }
  }

  /// - Returns: Whether the read succeeded.
  private func read(_ key: UInt64, _ probe: Int, at node: SimulatedNode) throws(SimulationViolation)
    -> Bool
  {
    let task = SimulatedClient.OperationKind.read(key: key)
    begin(task, client: probe)
    recordInvocation(task, client: probe)
    clients[probe].leaderHint = node.nodeIndex
    sendAttempt(probe)
    // Allow for the client's whole retry period plus its last attempt.
    try run(until: now + clientTimeout * 6) { self.clients[probe].operation == nil }
    guard clients[probe].operation == nil else {
      throw SimulationViolation("liveness: no answer to \(task) at \(node.id)")
    }
    return clients[probe].lastOperationSucceeded
  }

  func checkHistories() throws(SimulationViolation) {
    for (recorder, property) in [(registers, ConsistencyProperty.register), (lists, .listAppend)]
    where !recorder.events.isEmpty {
      switch Properties.check(recorder.history, as: property, budget: Self.budget) {
      case .holds: break
      case .violated(let property, let report):
        throw SimulationViolation("\(property.rawValue): \(report)")
      case .undecided(let property, let reason):
        throw SimulationViolation("\(property.rawValue) was not decided: \(reason)")
      case .unreadable(let reason):
        throw SimulationViolation("the history cannot be judged: \(reason)")
      }
    }
  }

  private static var budget: LinearizabilityBudget {
    LinearizabilityBudget(steps: 50_000_000, configurations: 100_000)
  }
}

extension Membership {
  /// Whether the node is a learner that will be promoted once it has caught up.
  func isBecomingVoter(_ id: NodeID) -> Bool {
    guard let member = members[id], !isVoter(id) else { return false }
    return switch member.prospect {
    case .trial, .promotion: true
    case .none, .leaving: false
    }
  }
}
