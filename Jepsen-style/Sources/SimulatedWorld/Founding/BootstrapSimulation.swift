internal import BinaryCodec
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

/// Simulates cluster bootstrap. Runs the production `ClusterBootstrapper` and log on simulated
/// disks, under crashes, power loss, wiped volumes, partitions, failed probes and arbitrary message
/// delays.
///
/// Only the Raft rules that bootstrap relies on are modeled:
/// - A member accepts a node only if the membership lists that node's disk ID.
/// - Only members that have a log can vote.
/// - A quorum replicates the log to all initial members.
struct BootstrapSimulation {
  /// An invariant violation, with the seed that reproduces it.
  struct InvariantError: Error {
    let seed: UInt64
    let reason: String
  }

  private enum ProcessState {
    case down
    case waiting(
      ClusterBootstrapper, responses: SortedMap<NodeID, ClusterBootstrapper.PollResponse>)
    case member(ClusterID)
  }

  private struct SimulatedHost {
    let disk = SimulatedDisk()
    var process = ProcessState.down
    /// Incremented when the node restarts or commits to a bootstrap proposal. Both events close the
    /// node's connections, so any in-flight message that admits it to the cluster is dropped.
    var run = 0
    var poll = 0
    var partitionSide = false
    var hasLog = false
    /// Whether the node rejects bootstrap probes, as it would with a wrong cluster secret or a
    /// skewed clock.
    var rejectsProbes = false
  }

  private enum Message {
    case request(from: Int, to: Int, poll: Int)
    case response(ClusterBootstrapper.PollResponse, from: Int, to: Int, poll: Int)
    case admission(ClusterID, from: Int, to: Int, run: Int)
  }

  private static let options = LogOptions(segmentSize: 8 * 4096, reserveSize: 0)

  private let seed: UInt64
  private var random: SeededRandom
  private let endpoints: [MemberEndpoints]
  private var machines: [SimulatedHost]
  private var network: [Message] = []
  /// For each proposed cluster, the disk ID (incarnation) that the proposal lists for each initial
  /// member.
  private var trusted: [ClusterID: [DiskIncarnation]] = [:]
  private var commitments: [ClusterID: Set<DiskIncarnation>] = [:]
  private(set) var wipes = 0
  private(set) var exemptions = Counts<SimulatorExemption>()

  var proposals: Int { trusted.count }

  init(seed: UInt64) {
    self.seed = seed
    random = SeededRandom(seed: seed)
    let count = [1, 2, 3, 3, 3, 5][Int(random.below(6))]
    endpoints = (1...count).map {
      MemberEndpoints(id: NodeID(UInt64($0)), peerAddress: "p\($0):1", clientAddress: "c\($0):1")
    }
    machines = endpoints.map { _ in SimulatedHost() }
  }

  /// Runs first with faults and then without, and checks that all initial members end up in the
  /// same cluster.
  mutating func run() throws(InvariantError) {
    let rarity = 10 + random.below(150)
    for _ in 0..<random.below(1500) {
      if random.chance(1, in: rarity) { injectFault() } else { try step(isFaultFree: false) }
    }
    for index in machines.indices {
      (machines[index].partitionSide, machines[index].rejectsProbes) = (false, false)
      machines[index].disk.restart()
    }
    for _ in 0..<100 {
      if isSettled {
        if !machines.indices.allSatisfy(canVote) { exemptions.add(.foundersLostMajority) }
        return
      }
      for _ in 0..<100 { try step(isFaultFree: true) }
    }
    throw InvariantError(seed: seed, reason: "no cluster was founded")
  }

  /// Whether bootstrap has reached a final state. Either all initial members can vote, or a
  /// majority of disks is lost and only manual recovery can help.
  private var isSettled: Bool {
    guard let cluster = machines.indices.compactMap(cluster).first else { return false }
    let left = machines.indices.count { diskIncarnation($0) == trusted[cluster]?[$0] }
    return left <= machines.count / 2 || machines.indices.allSatisfy(canVote)
  }

  private func canVote(_ index: Int) -> Bool {
    if case .member = machines[index].process { machines[index].hasLog } else { false }
  }

  private mutating func injectFault() {
    let index = Int(random.below(UInt64(machines.count)))
    switch random.below(6) {
    case 0: machines[index].partitionSide.toggle()
    case 1: machines[index].disk.crash(after: Int(random.below(25)))
    case 2: crash(index)
    case 3: machines[index].rejectsProbes.toggle()
    case _:
      crash(index)
      machines[index].disk.wipe()
      wipes += 1
    }
  }

  private mutating func crash(_ index: Int) {
    machines[index].process = .down
    machines[index].run += 1
    machines[index].poll += 1
    let disk = machines[index].disk
    if random.chance(1, in: 2) { disk.restart(afterPowerLoss: &random) } else { disk.restart() }
  }

  private mutating func step(isFaultFree: Bool) throws(InvariantError) {
    guard network.isEmpty || !isFaultFree && random.chance(1, in: 4) else {
      return try deliver(network.remove(at: Int(random.below(UInt64(network.count)))))
    }
    let index = Int(random.below(UInt64(machines.count)))
    switch machines[index].process {
    case .down: start(index)
    case .waiting(let founder, let responses): try act(index, founder, responses)
    case .member(let cluster): admitOthers(to: cluster, from: index)
    }
  }

  private mutating func start(_ index: Int) {
    let disk = machines[index].disk
    machines[index].run += 1
    do {
      let openResult = try WriteAheadLog.open(
        disk, Self.options, renewal: DiskIncarnation(random.next()))
      if case .opened(_, let recovery) = openResult {
        try BootstrapStateFile.remove(from: disk)
        machines[index].process = .member(recovery.identity.cluster)
        return
      }
      let founder = try ClusterBootstrapper(
        endpoints[index].id, among: endpoints, restores: false, on: disk,
        newDisk: DiskIncarnation(random.next()))
      if let proposal = founder.state.commitment {
        commitments[proposal.cluster, default: []].insert(founder.state.disk)
      }
      beginPoll(index, founder)
    } catch {
      crash(index)
    }
  }

  private mutating func beginPoll(_ index: Int, _ founder: ClusterBootstrapper) {
    machines[index].process = .waiting(founder, responses: SortedMap())
    machines[index].poll += 1
    for other in machines.indices where other != index {
      network.append(.request(from: index, to: other, poll: machines[index].poll))
    }
  }

  private mutating func act(
    _ index: Int, _ founder: ClusterBootstrapper,
    _ responses: SortedMap<NodeID, ClusterBootstrapper.PollResponse>
  ) throws(InvariantError) {
    var founder = founder
    switch founder.action(after: responses) {
    case .wait, .join: beginPoll(index, founder)
    case .mismatch: throw InvariantError(seed: seed, reason: "equal configurations do not match")
    case .needsRestore:
      throw InvariantError(seed: seed, reason: "a restore is needed without backups")
    case .propose(let membership):
      let proposal = BootstrapProposal(
        cluster: ClusterID(random.next(), epoch: 1), membership: membership, time: .zero,
        level: .newest, command: [1])
      trusted[proposal.cluster] = membership.members.values.map(\.incarnation)
      try store(index) { try founder.commit(to: proposal, on: $0) }
    case .commit(let proposal): try store(index) { try founder.commit(to: proposal, on: $0) }
    case .found(let proposal): try found(proposal, index, founder)
    }
  }

  private mutating func found(
    _ proposal: BootstrapProposal, _ index: Int, _ founder: ClusterBootstrapper
  ) throws(InvariantError) {
    let disks = Set(proposal.membership.members.values.map(\.incarnation))
    guard disks == commitments[proposal.cluster] else {
      throw InvariantError(seed: seed, reason: "\(proposal.cluster) lacks a founder's commitment")
    }
    machines[index].hasLog = true
    try store(index) { try founder.found(proposal, on: $0, Self.options) }
  }

  /// Writes to the disk and restarts the node, as kvnode does.
  private mutating func store(
    _ index: Int, _ write: (SimulatedDisk) throws -> Void
  ) throws(InvariantError) {
    do {
      try write(machines[index].disk)
      start(index)
    } catch {
      crash(index)
    }
    let clusters = Set(machines.indices.compactMap(cluster))
    guard clusters.count <= 1 else {
      throw InvariantError(seed: seed, reason: "two clusters exist")
    }
  }

  private mutating func admitOthers(to cluster: ClusterID, from index: Int) {
    let reachable = machines.indices.filter {
      machines[$0].partitionSide == machines[index].partitionSide
    }
    let hasQuorum = reachable.count(where: canVote) > machines.count / 2
    for other in reachable {
      if hasQuorum, case .member = machines[other].process, let disk = diskIncarnation(other) {
        machines[other].hasLog = true
        trusted[cluster]?[other] = disk
      }
      guard case .waiting(let founder, _) = machines[other].process,
        hasQuorum || trusted[cluster]?[other] == founder.state.disk
      else { continue }
      network.append(.admission(cluster, from: index, to: other, run: machines[other].run))
    }
  }

  private mutating func deliver(_ message: Message) throws(InvariantError) {
    switch message {
    case .request(let from, let to, let poll)
    where machines[from].partitionSide == machines[to].partitionSide:
      switch machines[to].process {
      case .down: break
      case _ where machines[to].rejectsProbes:
        network.append(.response(.inconclusive, from: to, to: from, poll: poll))
      case .waiting(let founder, _):
        network.append(.response(.empty(founder.state), from: to, to: from, poll: poll))
      case .member(let cluster):
        network.append(.response(.member(of: cluster), from: to, to: from, poll: poll))
      }
    case .response(let response, let from, let to, let poll) where machines[to].poll == poll:
      guard case .waiting(let founder, var responses) = machines[to].process else { return }
      responses[endpoints[from].id] = response
      machines[to].process = .waiting(founder, responses: responses)
    case .admission(let cluster, let from, let to, let run)
    where machines[to].run == run && machines[from].partitionSide == machines[to].partitionSide:
      guard case .waiting(let founder, _) = machines[to].process else { return }
      if let proposal = founder.proposal(of: cluster) { return try found(proposal, to, founder) }
      let identity = DiskIdentity(
        cluster: cluster, node: founder.id, incarnation: founder.state.disk)
      machines[to].hasLog = false
      try store(to) { try WriteAheadLog.format($0, identity, genesis: nil, Self.options) }
    case .request, .response, .admission: break
    }
  }

  private func identity(_ index: Int) -> DiskIdentity? {
    let disk = machines[index].disk
    return disk.whileUp { try? LogContents.identity(disk) }
  }

  private func cluster(_ index: Int) -> ClusterID? { identity(index)?.cluster }

  private func diskIncarnation(_ index: Int) -> DiskIncarnation? {
    let disk = machines[index].disk
    return identity(index)?.incarnation
      ?? disk.whileUp {
        try? BootstrapStateFile.read(disk).map(ClusterBootstrapState.init(decoding:))?.disk
      }
  }
}
