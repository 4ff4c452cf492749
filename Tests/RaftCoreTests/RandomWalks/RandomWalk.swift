import BinaryCodec
import Determinism
import RaftCore
import RaftTypes

/// Runs seeded random faults and client requests, then heals the cluster and requires progress.
struct RandomWalk {
  /// Faults injected in addition to crashes and network faults.
  enum FaultScenario {
    /// Node 1's log is corrupted.
    case corruptOneDisk
    /// Every log is corrupted, but one intact copy of each entry remains.
    case corruptAllDisks
    /// Membership changes, disk replacements and hard state losses, one at a time.
    case churn
    /// One state machine at a time diverges.
    case divergence
  }

  /// Cluster parameters derived from the seed.
  struct Parameters {
    let voters: Int
    let learners: Int
    let lossPercent: UInt64
    let duplicatePercent: UInt64
    let maxDelay: TimeSpan
    let diskDelay: TimeSpan
    let batchWindow: TimeSpan
    let scenario: FaultScenario?
    let limits: Limits

    init(_ random: inout SeededRandom, _ wanted: FaultScenario?) {
      let extraVoters = wanted == nil ? 0 : 2
      voters = max(extraVoters + 1, [1, 2, 3, 3, 3, 5][Int(random.below(6))])
      learners = Int(random.below(4) / 3)
      lossPercent = [0, 0, 5, 20][Int(random.below(4))]
      duplicatePercent = [0, 5, 30][Int(random.below(3))]
      maxDelay = .milliseconds([1, 5, 40, 150][Int(random.below(4))])
      diskDelay = .milliseconds([0, 1, 10, 60][Int(random.below(4))])
      batchWindow = .microseconds([0, 0, 300, 5000][Int(random.below(4))])
      let corrupts = voters >= 3 && random.chance(1, in: 3)
      scenario = wanted ?? (corrupts ? .corruptOneDisk : nil)
      var limits = Limits()
      limits.appendBytes = [64, 200, 1 << 20][Int(random.below(3))]
      limits.appendsInFlight = [1, 4, 64][Int(random.below(3))]
      limits.bytesInFlight = [100, 1000, 8 << 20][Int(random.below(3))]
      limits.tailBytes = [0, 100, 400][Int(random.below(3))]
      limits.bodyBytes = limits.tailBytes
      limits.readBackBytes = 100
      limits.turnBytes = limits.tailBytes == 0 ? 100 : 1 << 20
      limits.turnBytesBehind = limits.tailBytes == 400 ? 100 : 32 << 10
      limits.pinnedBytes = [0, 500, 1 << 20][Int(random.below(3))]
      self.limits = limits
    }
  }

  var cluster: RaftTestCluster
  var random: SeededRandom
  let parameters: Parameters
  /// Whether all nodes offer lease reads; then half of the reads ask for one.
  let leases: Bool
  private var written = 0
  /// The number of replaced disks and lost hard states.
  var replacedIncarnations = 0
  var corruptedSlots = 0

  init(
    seed: UInt64, _ scenario: FaultScenario? = nil, leases: Bool = false, tracing: Bool = false
  ) {
    self.leases = leases
    random = SeededRandom(seed: seed)
    parameters = Parameters(&random, scenario)
    cluster = RaftTestCluster(
      parameters.voters, learners: parameters.learners, seed: random.next(),
      settings: Settings.lan.with(parameters.limits).with(leaseReads: leases))
    if tracing { cluster.trace = [] }
    cluster.network.lossPercent = parameters.lossPercent
    cluster.network.duplicatePercent = parameters.duplicatePercent
    cluster.network.maxDelay = parameters.maxDelay
    cluster.diskDelay = parameters.diskDelay
    cluster.batchWindow = parameters.batchWindow
  }

  /// The safety phase: takes random steps, each of which checks the invariants.
  mutating func run(steps: Int) throws {
    for _ in 0..<steps {
      if random.chance(1, in: 8) { try performRandomAction() } else { _ = try cluster.advance() }
    }
  }

  mutating func randomNode() -> NodeID {
    cluster.ids[Int(random.below(UInt64(cluster.ids.count)))]
  }

  private mutating func performRandomAction() throws {
    let id = randomNode()
    if random.chance(1, in: 6) { try injectScenarioFault(id) }
    switch random.below(30) {
    case 0...9: try write(at: random.chance(1, in: 4) ? id : cluster.leader ?? id)
    case 10...14: if cluster.isUp(id) { try read(at: id) }
    case 15...16:
      let target = random.chance(1, in: 2) ? id : cluster.leader ?? id
      if cluster.isUp(target) { try cluster.takeSnapshot(at: target) }
    case 17:
      if let leader = cluster.leader {
        try cluster.step(leader, .transfer(to: random.chance(1, in: 2) ? nil : randomNode()))
      }
    case 18...19: try crashOrStart(id)
    case 20: if !cluster.isUp(id) { cluster.start(id) }
    case 21: cutRandomLinks()
    case 22...24: cluster.heal()
    case 25: cluster.servers[id]?.disk.hangs = true
    case 26: if cluster.isUp(id) { try cluster.resume(id) }
    case 27: if cluster.isUp(id) { try cluster.step(id, .peerReset(randomNode())) }
    case 28: try writeBurst()
    case _: cluster.now = cluster.now + .milliseconds(random.below(200))
    }
  }

  private mutating func write(at id: NodeID) throws {
    guard cluster.isUp(id) else { return }
    written += 1
    try cluster.propose("w\(written)", at: id)
  }

  private mutating func read(at id: NodeID) throws {
    guard leases else {
      try cluster.read(at: id)
      return
    }
    // Send most reads to nodes in the leader role, including stale leaders.
    let leading = cluster.ids.filter { cluster.isUp($0) && cluster[$0].isLeader }
    for leader in leading { try cluster.read(at: leader, byLease: true) }
    try cluster.read(at: id, byLease: random.chance(1, in: 2))
  }

  private mutating func writeBurst() throws {
    guard let leader = cluster.leader else { return }
    for _ in 0..<20 { try write(at: leader) }
  }

  private mutating func crashOrStart(_ id: NodeID) throws {
    if cluster.isUp(id) {
      try cluster.crash(
        id, keepingWrites: Int(random.below(3)), hardStates: Int(random.below(2)))
      corruptLog(id)
    } else {
      cluster.start(id)
    }
  }

  private mutating func cutRandomLinks() {
    switch random.below(3) {
    case 0: cluster.network.cut(randomNode(), randomNode())
    case 1:
      cluster.partition([
        [randomNode(), randomNode()], [randomNode(), randomNode(), randomNode()],
      ])
    case _:
      let alone = randomNode()
      for peer in cluster.ids where peer != alone {
        cluster.network.cut(alone, peer)
        cluster.network.cut(peer, alone)
      }
    }
  }

  /// The liveness phase: removes all faults, then requires that a leader is elected, writes commit,
  /// all members converge and every read completes or is rejected.
  mutating func heal() throws {
    cluster.heal()
    cluster.network.lossPercent = 0
    cluster.network.duplicatePercent = 0
    cluster.network.maxDelay = .milliseconds(1)
    cluster.diskDelay = .milliseconds(1)
    for id in cluster.ids {
      if !cluster.isUp(id) { cluster.start(id) }
      try cluster.resume(id)
    }
    let leader = try cluster.elect(atMost: .seconds(20))
    let requestID = try cluster.propose("last", at: leader)
    for id in cluster.ids { try cluster.read(at: id) }
    var ids = cluster.ids
    do {
      // A new member without a server is removed after a timeout.
      try cluster.run(atMost: .seconds(40)) { $0.isSettled }
      let members = cluster.leader.flatMap { cluster[$0].membership?.members.keys }
      ids = members?.filter { cluster.servers[$0] != nil } ?? ids
      try cluster.run(atMost: .seconds(12)) { cluster in
        cluster.hasConverged(ids) && cluster.requests.reads.isEmpty
          && ids.allSatisfy { cluster[$0].isStateValid }
          && (cluster.requests.appended[requestID] != nil
            || cluster.requests.rejected[requestID] != nil)
      }
    } catch {
      let states = cluster.ids.map { id in
        "\(id): \(TraceFormatter.line(Effects(), cluster[id]))"
          + " applied \(cluster.servers[id]?.applied ?? .zero)"
      }
      throw TestViolation(
        "no convergence: \(error); history \(cluster.oracle.end),"
          + " reads \(cluster.requests.reads.count)\n"
          + states.joined(separator: "\n"))
    }
  }
}
