package import Determinism
package import RaftTypes

/// Generates a random sequence of faults according to a `SwarmConfiguration`.
package struct FaultGenerator: Sendable {
  private let swarm: SwarmConfiguration
  private let nodes: [NodeID]
  private var random: SeededRandom

  package init(_ swarm: SwarmConfiguration, nodes: [NodeID], _ random: SeededRandom) {
    self.swarm = swarm
    self.nodes = nodes
    self.random = random
  }

  /// Returns the delay until the next fault, or nil if this seed injects none.
  package mutating func pause() -> TimeSpan? {
    guard let mean = swarm.faultEvery, swarm.weights.total > 0 else { return nil }
    return random.span(from: .zero, to: mean * 2)
  }

  /// Returns the next fault, or several related faults to inject together.
  ///
  /// - Parameter leader: The current leader, if any, which is targeted more often.
  package mutating func next(leader: NodeID?) -> (FaultClass, [Fault])? {
    guard swarm.weights.total > 0,
      let fault = swarm.weights.fault(at: random.below(swarm.weights.total))
    else { return nil }
    return (fault, faults(fault, leader))
  }

  private mutating func faults(_ fault: FaultClass, _ leader: NodeID?) -> [Fault] {
    let victim = random.chance(1, in: 3) ? leader ?? nodes.pick(&random) : nodes.pick(&random)
    switch fault {
    case .kill:
      // Sometimes keep the downtime very short, because a supervisor may restart the process before
      // its peers notice the crash.
      return [
        .crash(victim, .process, downFor: randomDuration(random.chance(1, in: 3) ? 20 : 2000))
      ]
    case .powerLoss: return powerLoss(victim)
    case .pause: return [.pause(victim, randomDuration(3000))]
    case .restart: return [.restart(victim, downFor: randomDuration(1000))]
    case .cut, .oneWayCut:
      let shape = PartitionShape.allCases.pick(&random)
      let cut = shape.paths(among: nodes, leader: leader, &random)
      return [.cut(fault == .cut ? cut : PartitionShape.halved(cut, &random))]
    case .coup:
      // End existing partitions before isolating the leader, so that previously isolated nodes with
      // stale logs take part in the next election.
      return [
        .heal, .cut(PartitionShape.leaderAndFew.paths(among: nodes, leader: leader, &random)),
      ]
    case .heal: return [.heal]
    case .clog: return randomPath().map { [.clog($0, randomDuration(5000))] } ?? []
    case .swizzle: return swizzle()
    case .reset: return resets(leader)
    case .bitRot: return [.decay(victim, .rot)]
    case .misdirectedWrite: return [.decay(victim, .misdirected)]
    case .staleBlock: return [.decay(victim, .stale)]
    case .readError: return [.decay(victim, .unreadable)]
    case .writeError: return [.failWrite(victim)]
    case .syncError: return [.failSync(victim)]
    case .lyingSync: return [.lie(victim, randomDuration(3000))]
    case .stall: return [.stallDisk(victim, randomDuration(2000))]
    case .shortMemory: return [.shortMemory(leader ?? victim, randomDuration(3000))]
    case .fullDisk: return [.fillDisk(victim, randomDuration(3000))]
    case .wallJump:
      // Jump the clock by up to 262 s in either direction, which is far longer than the short
      // session TTLs and all timeouts.
      let jump = Int64(random.below(524_288)) - 262_144
      return [.jumpWallClock(victim, milliseconds: jump)]
    case .transfer:
      let from = leader ?? victim
      return random.chance(1, in: 2)
        ? [.transfer(from)]
        : [.freezeInTransfer(from, after: randomDuration(60), randomDuration(2000))]
    case .snapshot: return [.snapshot(leader ?? victim)]
    case .membership: return [.churn(MembershipChangeKind.allCases.pick(&random))]
    case .oldCopy:
      let others = nodes.filter { $0 != leader }
      return others.isEmpty ? [] : [.putBack(others.pick(&random))]
    case .loss, .copy, .reordering, .guardLoss, .reformat, .lostWrite, .tornWrite, .drift,
      .lostReply, .retry:
      return []
    }
  }

  // Returns faults that reset either a single connection or all of the leader's connections. To its
  // peers, the second case looks as if the leader's process had died.
  private mutating func resets(_ leader: NodeID?) -> [Fault] {
    guard let leader, random.chance(1, in: 3) else {
      return randomPath().map { [.reset($0.from, $0.to)] } ?? []
    }
    return nodes.filter { $0 != leader }.map { .reset(leader, $0) }
  }

  // Cuts power to `victim` or, one time in eight, to all nodes, as when a whole rack loses power.
  private mutating func powerLoss(_ victim: NodeID) -> [Fault] {
    guard random.chance(1, in: 8) else {
      return [.crash(victim, .power, downFor: randomDuration(2000))]
    }
    return nodes.map { .crash($0, .power, downFor: randomDuration(1000)) }
  }

  // Delays a random subset of paths, which then recover in random order (FoundationDB's
  // "swizzle-clogging").
  private mutating func swizzle() -> [Fault] {
    let paths = nodes.shuffled(&random).flatMap { a in
      nodes.filter { $0 != a }.map { NetworkPath(from: a, to: $0) }
    }
    return paths.filter { _ in random.chance(1, in: 2) }.map { .clog($0, randomDuration(5000)) }
  }

  private mutating func randomPath() -> NetworkPath? {
    let two = nodes.shuffled(&random).prefix(2)
    guard let from = two.first, let to = two.last, from != to else { return nil }
    return NetworkPath(from: from, to: to)
  }

  private mutating func randomDuration(_ milliseconds: UInt64) -> TimeSpan {
    .microseconds(random.below(milliseconds * 1000))
  }
}
