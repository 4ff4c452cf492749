internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import NetworkTypes
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

/// A whole cluster with its network, disks, clocks, addresses and clients, simulated on one thread
/// in virtual time.
///
/// All activity is driven by the event queue, and all randomness derives from one seed. The
/// services, replica, log, store, protocol and address hosting are production code.
final class SimulatedCluster {
  let parameters: SwarmConfiguration
  var clientTimeout: TimeSpan
  var era: Era
  var reduction = SimulationReduction()
  var now = Instant(nanoseconds: 0)
  var eventQueue: EventQueue<SimulationEvent>
  var network: SimulatedNetwork
  /// Nil if the VIP is a loopback socket.
  var fleet: HostFleet?
  /// The node that has bound the loopback VIP.
  var loopbackHolder: Int?
  let serviceAddresses: [ServiceAddress]
  var fencesStayOpen = false
  /// The address whose pin a scenario examines, so that the operator does not end it.
  var examinedPin: IPAddress?
  let nodes: [SimulatedNode]
  var clients: [SimulatedClient] = []
  var watchers: [SimulatedWatcher] = []
  var applications: [SimulatedLockAndSessionClient] = []
  /// A violation found inside a service callback, which cannot throw.
  private var violation: SimulationViolation?
  var leases: LeaseExpiryChecker
  var faults: FaultGenerator
  var oracle = SafetyOracle()
  var transcript: EventTraceHasher
  var statistics = SimulationStatistics()
  var registers = HistoryRecorder()
  var lists = HistoryRecorder()

  /// The random generator for disks, crashes and restarts.
  var diskRandom: SeededRandom
  var clientRandom: SeededRandom
  /// The most recently assigned disk ID (incarnation). The nodes' original disks do not use this
  /// counter; their IDs equal the node IDs.
  var incarnations: UInt64 = 1000
  /// Nodes with inputs waiting for an event-loop iteration.
  var ready: [Int] = []
  /// Whether faults are being injected and clients are starting operations.
  var isSafetyPhase = true
  var safetyEnded = Instant.distantFuture
  /// If false, vote requests are dropped unless they belong to a leadership transfer.
  var mayCampaign = true
  /// The response to the operator's last status request.
  var lastStatus: ClusterStatus?
  /// Whether the simulated operator has completed a rolling upgrade by raising the cluster's
  /// feature level.
  var isLevelRaised = false
  var membershipRequests: [OperatorMembershipRequest] = []
  /// Whether a learner awaiting promotion was stopped at the start of the liveness phase.
  var crashedPromotableLearner = false
  /// When the faults of the liveness phase were healed. The distant future while they last.
  var degradationEnded = Instant(nanoseconds: 0)
  /// When the last sync ends that a degraded node began before it was healed.
  var degradedSyncEnd = Instant(nanoseconds: 0)
  /// Until when a node may abstain from pre-votes, because a fault has stalled its vote's sync.
  var stalledVoteWaitEnd = Instant(nanoseconds: 0)
  var nextValue: UInt64 = 1

  let settings: Settings
  let logOptions: LogOptions
  let cluster: ClusterID
  let genesis: Entry

  /// - Parameter origin: What an earlier era has left, or nil to found a cluster.
  init(
    _ parameters: SwarmConfiguration, _ random: inout SeededRandom, trace: ((String) -> Void)?,
    era: Era = Era(seed: 0, mayHaveDisasters: false), from origin: EraOrigin? = nil
  ) throws(SimulationViolation) {
    (self.parameters, self.era) = (parameters, era)
    clientTimeout = parameters.clientTimeout
    transcript = origin?.transcript ?? EventTraceHasher(trace: trace)
    eventQueue = EventQueue(granularity: parameters.turnEvery)
    network = SimulatedNetwork(parameters, random.split())
    diskRandom = random.split()
    clientRandom = random.split()
    leases = LeaseExpiryChecker(maxDrift: parameters.maxDrift)
    serviceAddresses = parameters.serviceAddresses
    let all = (1...UInt64(parameters.nodes + parameters.spares)).map { NodeID($0) }
    let ids = Array(all.prefix(parameters.nodes))
    faults = FaultGenerator(parameters, nodes: all, random.split())
    settings = try Self.raftSettings(parameters)
    // Keep at most two spare log segments, so that runs exercise segment deletion as well as
    // recycling.
    logOptions = LogOptions(
      segmentSize: parameters.segmentBytes, reserveSize: parameters.reserveBytes, spareLimit: 2,
      readTail: parameters.segmentBytes / 2)
    cluster = origin?.cluster ?? ClusterID(random.next(), epoch: 1)
    let members = ids.map {
      Member(
        id: $0, incarnation: DiskIncarnation($0.number), peerAddress: "\($0):1",
        clientAddress: "\($0):2")
    }
    genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
      payload: .genesis(cluster, Membership(voters: members)))
    var made: [SimulatedNode] = []
    let tear = TornWriteOptions(
      percent: parameters.tearPercent, tearsWithinSectors: parameters.tearsSectors)
    for (nodeIndex, id) in all.enumerated() {
      let drift = Int64(random.below(2 * parameters.maxDrift + 1)) - Int64(parameters.maxDrift)
      let clock = NodeClock(
        drift: drift, origin: random.below(1 << 40),
        wallOffset: era.wallOffset + Int64(random.below(1000)))
      made.append(
        SimulatedNode(
          nodeIndex: nodeIndex, id: id, clock: clock,
          disk: SimulatedDisk(tear, keepsPreviousSectors: parameters.weights.hasDecay)))
    }
    nodes = origin?.nodes ?? made
    now = origin?.time ?? now
    addHosts(&random)
    for node in nodes where node.clock.drift != 0 { statistics.faults.add(.drift) }
    if let origin {
      try inherit(origin)
    } else {
      try oracle.recordEntries(initialEntries, after: .origin, in: ids[0])
      let stored =
        parameters.levels == .stored ? StoredLogs(nodes: ids.count, &diskRandom).logs : []
      for node in nodes { try bootstrap(node, stored: stored.dropFirst(node.nodeIndex).first) }
    }
    scheduleInitialEvents()
  }

  private static func raftSettings(
    _ parameters: SwarmConfiguration
  ) throws(SimulationViolation) -> Settings {
    var limits = RaftCore.Limits()
    limits.appendBytes = parameters.appendBytes
    limits.appendsInFlight = parameters.appendsInFlight
    limits.tailBytes = parameters.tailBytes
    limits.bodyBytes = parameters.tailBytes
    limits.readBackBytes = parameters.appendBytes
    limits.turnBytes = parameters.tailBytes == 0 ? parameters.appendBytes : 1 << 20
    limits.turnBytesBehind = min(limits.turnBytes, 32 << 10)
    do throws(Settings.ValidationError) {
      return try Settings(
        heartbeat: parameters.heartbeat, minElectionTimeout: parameters.minElectionTimeout,
        maxElectionTimeout: parameters.maxElectionTimeout, limits: limits)
    } catch {
      throw SimulationViolation("the swarm's times do not fit together: \(error)")
    }
  }

  // Staggers the clients' start times and schedules the first fault.
  private func scheduleInitialEvents() {
    for index in 0..<parameters.clients {
      clients.append(SimulatedClient(index, parameters, &clientRandom))
      eventQueue.add(.clientWakes(index), at: now + clientRandom.span(from: .zero, to: .seconds(1)))
    }
    for index in 0..<parameters.watchers {
      watchers.append(SimulatedWatcher(index, &clientRandom))
      scheduleReconnect(index, in: clientRandom.span(from: .zero, to: .seconds(1)))
    }
    addApplications()
    if let pause = faults.pause() { eventQueue.add(.fault, at: now + pause) }
    if parameters.services > 0 { schedule(.operator, in: .milliseconds(500)) }
    if parameters.levels == .raised { schedule(.upgrade, in: upgradePause) }
  }

  private func bootstrap(_ node: SimulatedNode, stored: [Entry]?) throws(SimulationViolation) {
    let isMember = node.nodeIndex < parameters.nodes
    try format(node, genesis: isMember ? genesis : nil)
    if isMember { node.synced = initialEntries.last?.position ?? .origin }
    if let stored { try store(stored, on: node) }
    // Nodes that join later always run the newest binary.
    node.supportedLevel = isMember && parameters.levels == .raised ? .oldestLive : .newest
    try start(node)
  }

  /// The leader with the highest term, if any.
  var leader: SimulatedNode? {
    nodes.filter { $0.process?.view.isLeader == true }
      .max { ($0.process?.view.term ?? .zero) < ($1.process?.view.term ?? .zero) }
  }

  func note(_ source: String, _ message: @autoclosure () -> String) {
    if transcript.isTracing { transcript.line(now, source, message()) }
  }

  /// Processes events until `end`, or until `isDone` returns true.
  func run(until end: Instant, isDone: () -> Bool = { false }) throws(SimulationViolation) {
    while let next = eventQueue.next, next <= end {
      guard let (time, event) = eventQueue.pop() else { return }
      now = time
      try handle(event)
      let isLast = eventQueue.next != now
      if isLast { try runReadyNodes() }
      if let violation { throw violation }
      if isLast, isDone() { return }
    }
    now = max(now, end)
  }

  /// Runs a check from a non-throwing context. A violation is stored, and ends the run after the
  /// current event.
  func runCheck(_ check: () throws(SimulationViolation) -> Void) {
    do throws(SimulationViolation) { try check() } catch { violation = violation ?? error }
  }

  func schedule(_ event: SimulationEvent, in span: TimeSpan) {
    eventQueue.add(event, at: now + span)
  }

  private func handle(_ event: SimulationEvent) throws(SimulationViolation) {
    if let nodeIndex = event.process, nodes[nodeIndex].pausedUntil != nil {
      nodes[nodeIndex].backlog.append(event)
      return
    }
    if let nodeIndex = event.disk, nodes[nodeIndex].hungDiskEvents?.append(event) != nil { return }
    transcript.event(now, event.code, event.process ?? 0xff)
    switch event {
    case .arrival(let packet): deliver(packet)
    case .linkLost(let nodeIndex, let runID, let peer, let loss):
      if nodes[nodeIndex].runID == runID { enqueue(.linkLost(peer, loss), to: nodes[nodeIndex]) }
    case .linkBreaks(let from, let to, let generation):
      if network[from, to].generation == generation { disconnect(from, to, reset: false) }
    case .dial(let from, let to, let generation): dial(from, to, generation)
    case .stallEnds(let from, let to): endStall(from, to)
    case .timer(let nodeIndex, let runID): try timer(nodes[nodeIndex], runID)
    case .storageDone(let nodeIndex, let runID):
      if nodes[nodeIndex].runID == runID { try storageDone(nodes[nodeIndex]) }
    case .diskProbeDone(let nodeIndex, let runID, let began):
      guard nodes[nodeIndex].runID == runID else { return }
      try diskProbeDone(nodes[nodeIndex], began: began)
      try checkFiles(of: nodes[nodeIndex])
    case .spareSegmentDone(let nodeIndex, let runID, let job):
      if nodes[nodeIndex].runID == runID { spareSegmentDone(nodes[nodeIndex], job) }
    case .snapshotDone(let nodeIndex, let runID, let queue):
      if nodes[nodeIndex].runID == runID { try snapshotDone(nodes[nodeIndex], queue) }
    case .scanDone(let nodeIndex, let runID, let response):
      if nodes[nodeIndex].runID == runID { enqueue(response, to: nodes[nodeIndex]) }
    case .start(let nodeIndex): if !nodes[nodeIndex].isUp { try start(nodes[nodeIndex]) }
    case .freeze(let nodeIndex, let span): if isSafetyPhase { freeze(nodes[nodeIndex], span) }
    case .resume(let nodeIndex): resume(nodes[nodeIndex])
    case .diskSpaceRestored(let nodeIndex): nodes[nodeIndex].disk.capacity = .max
    case .memoryRestored(let nodeIndex, let runID):
      if nodes[nodeIndex].runID == runID { memoryRestored(nodes[nodeIndex]) }
    case .syncsRestored(let nodeIndex): nodes[nodeIndex].disk.ignoresSyncs = false
    case .fault: injectNext()
    case .upgrade: upgradeNext()
    case .host(let work): work()
    case .hostUnblocks(let nodeIndex, let runID):
      if nodes[nodeIndex].runID == runID { resumeEffects(of: nodes[nodeIndex]) }
    case .releaseNotice(let from, let nodeIndex, let runID, let frame):
      guard nodes[nodeIndex].runID == runID else { return }
      enqueue(.frame(frame, from: nodes[from].id), to: nodes[nodeIndex])
    case .operator: runOperatorAction()
    case .clientWakes(let index): try wakeClient(index)
    case .request(let client, let attempt, let nodeIndex, let call):
      handleRequest(client, attempt, nodes[nodeIndex], call)
    case .reply(let client, let attempt, let nodeIndex, let reply):
      try handleReply(client, attempt, from: nodeIndex, reply)
    case .clientTimeout(let client, let attempt): try handleTimeout(client, attempt)
    case .staleRead(let nodeIndex): readStale(at: nodes[nodeIndex])
    case .watcherReconnects(let index, let connection): connect(index, connection)
    case .watcherPulls(let nodeIndex, let tag): pullEvent(tag, at: nodes[nodeIndex])
    case .hangUp(let nodeIndex, let connection):
      nodes[nodeIndex].process?.services.hangUp(connection)
    case .serviceTimer(let nodeIndex, let runID, let timer):
      if nodes[nodeIndex].runID == runID { nodes[nodeIndex].process?.services.fire(timer) }
    case .applicationWakes(let index, let attempt): wakeApplication(index, after: attempt)
    case .applicationRequest(let index, let attempt, let nodeIndex, let request):
      serve(request, of: index, attempt, at: nodes[nodeIndex])
    case .watcherReceives(let tag, let nodeIndex, let body):
      try handleWatchUpdate(tag, from: nodeIndex, body)
    }
  }
}
