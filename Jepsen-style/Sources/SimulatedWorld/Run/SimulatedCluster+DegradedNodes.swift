internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica

// Checks that a healthy quorum works while the other nodes keep running with one-way links and slow
// or hung disks. Unlike a stopped node, such a node can campaign, lead, and be waited for.
extension SimulatedCluster {
  /// How long sick nodes may keep a healthy quorum from working.
  static var sicknessCost: TimeSpan { .seconds(30) }

  func requireProgressBesideDegradedNodes(_ quorum: [SimulatedNode]) throws(SimulationViolation) {
    let degraded = nodes.filter { node in !quorum.contains { $0 === node } }
    guard !degraded.isEmpty else { return }
    guard !isChangingMembers else { return exempt(.membershipIsChanging) }
    note("!!", "heals \(quorum.map(\.id)); the others keep running, degraded")
    try heal(nodes)
    // A connection needs both directions to open, and then survives the loss of one.
    try run(until: now + diskRandom.span(from: .zero, to: network.maxRedialDelay * 2))
    for node in degraded { degrade(node) }
    degradationEnded = .distantFuture
    defer {
      for node in degraded { repairDisk(of: node) }
      degradationEnded = now
    }
    let probe = makeProbe()
    let hungLeader = leader.flatMap { $0.hungDiskEvents == nil ? nil : $0 }
    var (problem, deadline, progress) = ("", now + Self.sicknessCost, startCatchUp(of: quorum))
    for _ in 0..<Self.attempts {
      // A node that was slow in the first phase is no successor until it has been well for a while.
      if quorum.contains(where: \.isAvoided) { deadline = now + Self.sicknessCost }
      let start = now
      guard let found = try observeStability(probe, quorum) else {
        reach(.servedBesideDegradedNodes)
        if let hungLeader, hungLeader !== leader { reach(.hungLeaderReplaced) }
        return
      }
      note("!!", found)
      problem = found
      if start >= deadline, !keepsPace(quorum, &progress) { break }
    }
    guard possibleMemberships().allSatisfy({ isQuorum(quorum, of: $0) }) else {
      return exempt(.healthyNodesLostMajority)
    }
    guard quorum.allSatisfy(isIntact) else { return exempt(.healthyNodeIsCorrupt) }
    throw SimulationViolation(
      "liveness: beside the degraded nodes \(degraded.map(\.id)), \(problem)"
        + nodes.map { "\n  " + describe($0) }.joined())
  }

  func isIntact(_ node: SimulatedNode) -> Bool {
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
      let slowest =
        diskRandom.chance(1, in: 3) ? TimeSpan.seconds(4) : settings.maxElectionTimeout * 2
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
      try run(until: min(end, now + settings.maxElectionTimeout))
    }
    guard let leader else { return "there is no leader" }
    guard leader === first, leader.process?.view.term == term else { return "the leader changes" }
    // Raft keeps a leader that any majority follows, even if that leaves out healthy nodes.
    let followers = quorum.filter {
      network.canConnect($0.nodeIndex, leader.nodeIndex) && isIntact($0)
        && membership?.members[$0.id] != nil
    }
    let lagging = followers.first { $0.process?.view.applied ?? .zero <= committed }
    var problem = acknowledged == 0 ? "no write is acknowledged" : lagging.map { "\($0.id) lags" }
    if problem == nil, !fencesStayOpen, vipHolders != [leader.nodeIndex] {
      if isWitness(leader) {
        exempt(.witnessLeadsBesideDegradedNodes)
      } else {
        problem = "the leader lacks the VIP"
      }
    }
    return problem
  }
}

extension SimulatedNode {
  var isAvoided: Bool { process?.replica.isAvoided == true }
}
