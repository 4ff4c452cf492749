internal import Determinism
internal import Faults
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import SimulatedStorage
internal import WriteAheadLog

/// A simulated cluster that replicates a user-supplied state machine, on one thread and in virtual
/// time. It shares its network, disk and clock models with `SimulatedCluster`.
final class StateMachineCluster<Workload: StateMachineWorkload> {
  typealias Machine = Workload.Machine

  let parameters: SwarmConfiguration
  let settings: Settings
  let logOptions: LogOptions
  let cluster: ClusterID
  let genesis: Entry
  let nodes: [StateMachineNode<Machine>]
  var now = Instant(nanoseconds: 0)
  var eventQueue = EventQueue<StateMachineSimulationEvent>()
  var network: SimulatedNetwork
  var transcript: EventTraceHasher
  var faults: FaultGenerator
  var diskRandom: SeededRandom
  var clientRandom: SeededRandom
  var workload: Workload
  var ready: [Int] = []
  var isSafetyPhase = true

  var history: [StateMachineOperation] = []
  /// The index in `history` of each client's pending operation.
  var pendingOperations: [Int?]
  /// The entry applied at each log index. `hashes` holds the state machine's hash after each of
  /// these entries.
  var committed: [Entry] = []
  var hashes: [UInt64] = []
  var leaders: SortedMap<Term, NodeID> = SortedMap()
  var crashes = 0
  var snapshots = 0
  var installs = 0

  init(
    _ parameters: SwarmConfiguration, _ workload: Workload, _ random: inout SeededRandom,
    trace: ((String) -> Void)?
  ) {
    self.parameters = parameters
    self.workload = workload
    transcript = EventTraceHasher(trace: trace)
    network = SimulatedNetwork(parameters, random.split())
    diskRandom = random.split()
    clientRandom = random.split()
    let ids = (1...UInt64(parameters.nodes)).map { NodeID($0) }
    faults = FaultGenerator(parameters, nodes: ids, random.split())
    var limits = RaftCore.Limits()
    limits.appendBytes = parameters.appendBytes
    limits.appendsInFlight = parameters.appendsInFlight
    limits.tailBytes = parameters.tailBytes
    limits.bodyBytes = parameters.tailBytes
    limits.readBackBytes = parameters.appendBytes
    // Ignoring the error is safe: the generated timeouts are always valid, which `SimulatedCluster`
    // verifies.
    let times = try? Settings(
      heartbeat: parameters.heartbeat, minElectionTimeout: parameters.minElectionTimeout,
      maxElectionTimeout: parameters.maxElectionTimeout, limits: limits)
    settings = times ?? Settings.lan.with(limits)
    // Keep at most two spare log segments, so that runs exercise segment deletion as well as
    // recycling.
    logOptions = LogOptions(
      segmentSize: parameters.segmentBytes, reserveSize: parameters.reserveBytes, spareLimit: 2,
      readTail: parameters.segmentBytes / 2)
    cluster = ClusterID(random.next(), epoch: 1)
    let members = ids.map {
      Member(
        id: $0, incarnation: DiskIncarnation($0.number), peerAddress: "\($0):1",
        clientAddress: "\($0):2")
    }
    genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
      payload: .genesis(cluster, Membership(voters: members)))
    var made: [StateMachineNode<Machine>] = []
    for nodeIndex in ids.indices {
      let drift = Int64(random.below(2 * parameters.maxDrift + 1)) - Int64(parameters.maxDrift)
      made.append(
        StateMachineNode(
          nodeIndex,
          NodeClock(drift: drift, origin: random.below(1 << 40), wallOffset: 1_000_000_000)))
    }
    nodes = made
    pendingOperations = Array(repeating: nil, count: parameters.clients)
  }

  /// Formats the disks and starts all nodes and clients.
  func bootstrap() throws(SimulationViolation) {
    for node in nodes {
      do throws(LogError) {
        try WriteAheadLog.format(
          node.disk,
          DiskIdentity(
            cluster: cluster, node: node.id, incarnation: DiskIncarnation(node.id.number)),
          genesis: genesis, logOptions)
      } catch {
        throw SimulationViolation("\(node.id): an empty disk cannot be formatted: \(error)")
      }
      try start(node)
    }
    for client in pendingOperations.indices {
      schedule(.clientWakes(client), in: clientRandom.span(from: .zero, to: .seconds(1)))
    }
    if let pause = faults.pause() { schedule(.fault, in: pause) }
  }

  /// Runs clients under faults, then heals everything and checks that all nodes converge.
  func runToCompletion() throws(SimulationViolation) {
    try run(until: now + parameters.safety)
    isSafetyPhase = false
    network.healPermanently()
    for node in nodes {
      node.disk.capacity = .max
      node.disk.failsNextSync = false
      node.disk.failsNextWrite = false
      node.stalledUntil = now
      if node.pausedUntil != nil { schedule(.resume(node.nodeIndex), in: .zero) }
      node.pausedUntil = node.pausedUntil.map { min($0, now) }
      if node.process == nil { schedule(.start(node.nodeIndex), in: .zero) }
      for peer in nodes where peer !== node {
        schedule(.connect(node.nodeIndex, peer.nodeIndex), in: .zero)
      }
    }
    try run(until: now + parameters.clientTimeout + settings.maxElectionTimeout * 20) {
      self.isSettled
    }
    guard isSettled else {
      let reached = nodes.map { "\($0.id) \($0.process?.applied.description ?? "down")" }
      throw SimulationViolation("liveness: after healing no common state: \(reached)")
    }
    try checkHistories()
  }

  private var isSettled: Bool {
    guard pendingOperations.allSatisfy({ $0 == nil }), let first = nodes[0].process else {
      return false
    }
    return nodes.contains { $0.process?.core.isLeader == true }
      && nodes.allSatisfy { node in
        guard let process = node.process else { return false }
        return process.applied == first.applied && process.applied == process.core.log.last.index
      }
  }

  var leader: StateMachineNode<Machine>? {
    nodes.filter { $0.process?.core.isLeader == true }
      .max { ($0.process?.core.term ?? .zero) < ($1.process?.core.term ?? .zero) }
  }

  func note(_ source: String, _ message: @autoclosure () -> String) {
    if transcript.isTracing { transcript.line(now, source, message()) }
  }

  func schedule(_ event: StateMachineSimulationEvent, in span: TimeSpan) {
    eventQueue.add(event, at: now + span)
  }

  private func run(until end: Instant, isDone: () -> Bool = { false }) throws(SimulationViolation) {
    while let next = eventQueue.next, next <= end {
      guard let (time, event) = eventQueue.pop() else { return }
      now = time
      try handle(event)
      if eventQueue.next != now {
        try runReadyNodes()
        if isDone() { return }
      }
    }
    now = max(now, end)
  }

  private func handle(_ event: StateMachineSimulationEvent) throws(SimulationViolation) {
    if let nodeIndex = event.process, nodes[nodeIndex].pausedUntil != nil {
      nodes[nodeIndex].backlog.append(event)
      return
    }
    transcript.event(now, event.code, event.process ?? 0xff)
    switch event {
    case .arrival(let packet): deliver(packet)
    case .timer(let nodeIndex, let runID):
      if nodes[nodeIndex].runID == runID { timer(nodes[nodeIndex]) }
    case .storageDone(let nodeIndex, let runID):
      if nodes[nodeIndex].runID == runID { try storageDone(nodes[nodeIndex]) }
    case .spareSegmentDone(let nodeIndex, let runID, let order):
      if nodes[nodeIndex].runID == runID { spareSegmentDone(nodes[nodeIndex], order) }
    case .snapshotDone(let nodeIndex, let runID):
      if nodes[nodeIndex].runID == runID { snapshotDone(nodes[nodeIndex]) }
    case .connect(let from, let to): connect(from, to)
    case .start(let nodeIndex): if nodes[nodeIndex].process == nil { try start(nodes[nodeIndex]) }
    case .resume(let nodeIndex): resume(nodes[nodeIndex])
    case .diskSpaceRestored(let nodeIndex): nodes[nodeIndex].disk.capacity = .max
    case .fault: injectNext()
    case .clientWakes(let client): wake(client)
    case .request(let operation, let nodeIndex): request(operation, at: nodes[nodeIndex])
    case .clientTimeout(let operation): complete(operation, .unknown, at: nil)
    }
  }
}

extension StateMachineSimulationEvent {
  /// Identifies the kind of event in the transcript hash.
  fileprivate var code: UInt64 {
    switch self {
    case .arrival: 1
    case .timer: 2
    case .storageDone: 3
    case .spareSegmentDone: 4
    case .snapshotDone: 5
    case .connect: 6
    case .start: 7
    case .resume: 8
    case .diskSpaceRestored: 9
    case .fault: 10
    case .clientWakes: 11
    case .request: 12
    case .clientTimeout: 13
    }
  }
}
