internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks that a healthy quorum works while the other nodes keep running with one-way links and slow
// or hung disks. Unlike a stopped node, such a node can campaign, lead, and be waited for.
extension SimulatedCluster {
  /// The number of observation periods within which one must be stable.
  private static var stabilityAttempts: Int { 8 }

  func requireProgressBesideDegradedNodes(_ quorum: [SimulatedNode]) throws(SimulationViolation) {
    let degraded = nodes.filter { node in !quorum.contains { $0 === node } }
    guard !degraded.isEmpty else { return }
    guard !isChangingMembers else { return exempt(.membershipIsChanging) }
    note("!!", "heals \(quorum.map(\.id)); the others keep running, degraded")
    try heal(nodes)
    // A connection needs both directions to open, and then survives the loss of one.
    try run(until: now + diskRandom.span(from: .zero, to: network.maxRedialDelay * 2))
    for node in degraded { degrade(node) }
    defer { for node in degraded { repairDisk(of: node) } }
    let probe = makeProbe()
    let hungLeader = leader.flatMap { $0.hungDiskEvents == nil ? nil : $0 }
    let inherited = leader?.logEnd.index ?? .zero
    var (problem, attempts, progress) = ("", 0, CatchUpProgress())
    while attempts < Self.stabilityAttempts {
      let awaited = nodesAwaited(healthy: quorum)
      let (committed, backlog) = (oracle.lastCommitted, missingEntries(of: awaited))
      guard let found = try observeStability(probe, quorum) else {
        reach(.servedBesideDegradedNodes)
        if let hungLeader, hungLeader !== leader { reach(.hungLeaderReplaced) }
        return
      }
      note("!!", found)
      problem = found
      // With the smallest append limit, a leader reads one entry at a time from its slow disk. The
      // next commit may have to wait until a follower has caught up in this way, or has
      // received a snapshot in the smallest chunks.
      let hasMoreEntries = missingEntries(of: awaited) < backlog
      let isCatchingUp = progress.record(
        hasMoreEntries: hasMoreEntries, snapshotBytes: snapshotBytes(awaited))
      if oracle.lastCommitted == committed, isCatchingUp {
        let follower: SimulatorExemption =
          awaited.count > quorum.count ? .degradedFollowerAwaited : .healthyFollowerAwaited
        exempt(hasMoreEntries ? follower : .snapshotTransferAwaited)
      } else if oracle.lastCommitted != committed, oracle.lastCommitted < inherited {
        // With that limit, clients can also outpace replication.
        exempt(.backlogAwaited)
      } else {
        // The faults begin with the first period, which may therefore contain an election.
        if attempts > 0 { exempt(.unstablePeriodRepeated) }
        attempts += 1
      }
    }
    guard possibleMemberships().allSatisfy({ isQuorum(quorum, of: $0) }) else {
      return exempt(.healthyNodesLostMajority)
    }
    guard quorum.allSatisfy(isIntact) else { return exempt(.healthyNodeIsCorrupt) }
    throw SimulationViolation(
      "liveness: beside the degraded nodes \(degraded.map(\.id)), \(problem)"
        + nodes.map { "\n  " + describe($0) }.joined())
  }

  /// The nodes whose catch-up can delay a commit. Degraded followers count only if the leader
  /// reaches a quorum with them and none without them.
  private func nodesAwaited(healthy: [SimulatedNode]) -> [SimulatedNode] {
    guard let leader, let membership = leader.process?.replica.state.core.membership else {
      return healthy
    }
    let reached = nodes.filter { network.canConnect($0.nodeIndex, leader.nodeIndex) }
    let degraded = reached.filter { node in node !== leader && !healthy.contains { $0 === node } }
    let others = reached.filter { node in !degraded.contains { $0 === node } }
    let needsDegraded = isQuorum(reached, of: membership) && !isQuorum(others, of: membership)
    return needsDegraded ? healthy + degraded : healthy
  }

  private func missingEntries(of quorum: [SimulatedNode]) -> UInt64 {
    let committed = oracle.lastCommitted.number
    return quorum.reduce(0) { $0 + committed - min(committed, $1.logEnd.index.number) }
  }

  /// The bytes of unfinished snapshot transfers that these nodes have stored. The leader's count
  /// returns to zero at each rejected append, although the transfer resumes where it was.
  func snapshotBytes(_ quorum: [SimulatedNode]) -> UInt64 {
    guard case .leader(let leadership)? = leader?.process?.replica.state.core.role else { return 0 }
    return quorum.reduce(0) { sum, node in
      guard case .snapshotting(let transfer)? = leadership.progress[node.id]?.flow,
        let incoming = node.process?.snapshots.incoming,
        incoming.position == transfer.snapshot.position
      else { return sum }
      return sum + incoming.bytes
    }
  }

  private func isIntact(_ node: SimulatedNode) -> Bool {
    node.process.map { !$0.view.hasCorruptEntries && $0.view.isStateValid } ?? false
  }

  /// Cuts all links in one direction or random ones, and may slow the disk: to around an election
  /// timeout, beyond the time at which a leader gives up on it, or to a standstill.
  private func degrade(_ node: SimulatedNode) {
    // A hung leader blocks the others only while it still reaches a quorum.
    let isHungLeader = node === leader && diskRandom.chance(1, in: 3)
    let pattern = isHungLeader ? 2 : diskRandom.below(4)
    var cuts: [String] = []
    for peer in nodes where peer !== node {
      for (from, to) in [(peer, node), (node, peer)] {
        let isCut =
          switch pattern {
          case 0: to === node
          case 1: from === node
          case 2: diskRandom.chance(1, in: 3)
          default: false
          }
        guard isCut else { continue }
        network[from.nodeIndex, to.nodeIndex].isPartitioned = true
        cuts.append("\(from.id)>\(to.id)")
      }
    }
    if isHungLeader || diskRandom.chance(1, in: 5) {
      node.hungDiskEvents = []
      return note("\(node.id)", "degraded: disk hangs, cut \(cuts)")
    }
    if cuts.isEmpty || diskRandom.chance(1, in: 2) {
      let slowest = diskRandom.chance(1, in: 3) ? TimeSpan.seconds(4) : settings.electionMost * 2
      node.syncDelay = diskRandom.span(from: settings.heartbeat, to: slowest)
    }
    note("\(node.id)", "degraded: syncs +\(node.syncDelay.milliseconds) ms, cut \(cuts)")
  }

  /// Writes through the healthy nodes for one period. Returns what went wrong, or nil if one leader
  /// served throughout.
  private func observeStability(_ probe: Int, _ quorum: [SimulatedNode])
    throws(SimulationViolation) -> String?
  {
    // A leader waits five seconds for a hung disk, which spans two periods.
    let slowest = nodes.map { $0.hungDiskEvents == nil ? $0.syncDelay : .seconds(1) }.max() ?? .zero
    let (first, term, committed) = (leader, leader?.process?.view.term, oracle.lastCommitted)
    let end = now + timeout + slowest * 3
    var acknowledged = 0
    while now < end {
      if try write(probe, end, quorum) { acknowledged += 1 }
      try run(until: min(end, now + settings.electionMost))
    }
    guard let leader else { return "there is no leader" }
    guard leader === first, leader.process?.view.term == term else { return "the leader changes" }
    guard let membership = leader.process?.replica.state.core.membership else {
      return "the leader has no configuration"
    }
    // Raft keeps a leader that any majority follows. That majority may need a slow disk, and may
    // leave out healthy nodes. A follower that lags is served from the leader's disk.
    let followers = nodes.filter {
      network.canConnect($0.nodeIndex, leader.nodeIndex) && !$0.isDiskDegraded
        && membership.members[$0.id] != nil && isIntact($0)
        && (!leader.isDiskDegraded || $0.logEnd.index >= oracle.lastCommitted)
    }
    let needsDegradedNodes = !isQuorum(followers, of: membership)
    if needsDegradedNodes, oracle.lastCommitted == committed { return "nothing is committed" }
    let lagging = followers.first { node in
      quorum.contains { $0 === node } && node.process?.view.applied ?? .zero <= committed
    }
    var problem = acknowledged == 0 ? "no write is acknowledged" : lagging.map { "\($0.id) lags" }
    if problem == nil, !fencesStayOpen, vipHolders != [leader.nodeIndex] {
      if isWitness(leader) {
        exempt(.witnessLeadsBesideDegradedNodes)
      } else {
        problem = "the leader lacks the VIP"
      }
    }
    guard problem != nil, needsDegradedNodes else { return problem }
    exempt(.leaderNeedsDegradedNodes)
    return nil
  }
}
