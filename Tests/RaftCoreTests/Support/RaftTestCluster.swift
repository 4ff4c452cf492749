import Determinism
import RaftCore
import RaftTypes

/// Raft nodes with simulated disks and a network, driven by one seed and one clock. Invariants are
/// checked after every step, and a failure throws `TestViolation`.
struct RaftTestCluster {
  enum EventKind {
    case arrival(Envelope)
    case logDone(NodeID, runID: UInt64)
    case hardStateDone(NodeID, runID: UInt64)
    case snapshotComplete(NodeID, runID: UInt64, SnapshotDescriptor)
    case logReadDone(NodeID, runID: UInt64, LogReadRequest)
  }

  struct Event {
    let due: Instant
    let order: UInt64
    let kind: EventKind
  }

  let settings: Settings
  var now = Instant(nanoseconds: 1_000_000_000)
  var random: SeededRandom
  var network = TestNetwork()
  var oracle = RaftSafetyOracle()
  var servers: SortedMap<NodeID, TestServer> = SortedMap()
  /// Scheduled events, sorted by due time and then by insertion order.
  var events: [Event] = []
  var nextOrder: UInt64 = 0
  /// Messages held back by `TestNetwork.filter`.
  var heldMessages: [Envelope] = []
  var diskDelay = TimeSpan.microseconds(200)
  /// Messages that reach a node within this window are processed in one step.
  var batchWindow = TimeSpan.zero
  /// Outcomes of reads and proposals, by request ID.
  var requests = ClientRequestTracker()
  private var stepsAtSameInstant = 0
  /// The number of snapshots installed.
  var installs = 0
  /// The number of completed log reads.
  var logReads = 0
  /// The event trace, or nil if tracing is off.
  var trace: [String]?
  /// Whether a leader takes a snapshot as soon as a follower without a state needs one.
  var snapshotsOnDemand = true
  /// A snapshot's encoded length, and how much of it travels in one chunk.
  var snapshotSize: UInt64 = 3
  let genesis: Entry

  /// - Parameters:
  ///   - voters: The number of voters, with IDs starting at 1.
  ///   - learners: The number of additional, non-voting nodes.
  init(
    _ voters: Int, learners: Int = 0, seed: UInt64 = 1, settings: Settings = .lan
  ) {
    self.settings = settings
    random = SeededRandom(seed: seed)
    let members = (1...(voters + learners)).map { RaftTestCluster.member(UInt64($0)) }
    let membership = Membership(
      members: SortedMap(members.map { ($0.id, $0) }), voters: members.prefix(voters).map(\.id))
    genesis = Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
      payload: .genesis(ClusterID(7, epoch: 1), membership))
    for member in members {
      servers[member.id] = TestServer(
        id: member.id, disk: TestDisk(incarnation: member.incarnation, slots: [.entry(genesis)]))
    }
    for member in members { start(member.id) }
  }

  static func member(_ number: UInt64, disk: UInt64 = 0) -> Member {
    Member(
      id: NodeID(number), incarnation: DiskIncarnation(number * 100 + disk),
      peerAddress: "p\(number)", clientAddress: "c\(number)")
  }

  var ids: [NodeID] { servers.keys }

  subscript(id: NodeID) -> RaftNode {
    guard let core = servers[id]?.core else { preconditionFailure("\(id) is down") }
    return core
  }

  func isUp(_ id: NodeID) -> Bool { servers[id]?.isUp ?? false }

  // MARK: Start and crash

  mutating func start(_ id: NodeID) {
    let seed = random.next()
    let (now, settings) = (now, settings)
    _ = servers.update(id) { server in
      server.dropVolatileState()
      server.runID += 1
      server.core = RaftNode(
        id: id, settings: settings, recovered: server.disk.recovered, seed: seed, at: now)
      server.applied = server.disk.snapshot?.position.index ?? .zero
    }
    recordTrace("\(id) starts")
  }

  /// Crashes a node. The given numbers of pending log and hard state writes still reach its disk.
  mutating func crash(_ id: NodeID, keepingWrites writes: Int = 0, hardStates: Int = 0) throws {
    recordTrace("\(id) crashes")
    servers[id]?.dropVolatileState()
    try servers[id]?.disk.crash(keeping: writes, hardStates: hardStates)
    requests.forgetReads(of: id)
    for peer in ids where peer != id && isUp(peer) { try step(peer, .peerReset(id)) }
  }

  /// Starts an additional server with an empty disk.
  mutating func addServer(_ member: Member) {
    servers[member.id] = TestServer(id: member.id, disk: TestDisk(incarnation: member.incarnation))
    start(member.id)
  }

  /// Restarts a node with an empty disk.
  mutating func replaceDisk(of id: NodeID) throws {
    if isUp(id) { try crash(id) }
    _ = servers.update(id) { server in
      server.formerDisks.append(server.disk)
      server.disk = TestDisk(
        incarnation: DiskIncarnation(server.disk.incarnation.number + 1))
    }
    start(id)
  }

  /// Restarts a node from an old copy of its disk.
  mutating func restoreDisk(_ copy: TestDisk, at id: NodeID) throws {
    if isUp(id) { try crash(id) }
    _ = servers.update(id) { server in
      server.formerDisks.append(server.disk)
      server.disk = copy
    }
    start(id)
  }

  // MARK: Events

  mutating func schedule(_ kind: EventKind, after span: TimeSpan) {
    let event = Event(due: now + span, order: nextOrder, kind: kind)
    nextOrder += 1
    var offset = events.count
    while offset > 0, events[offset - 1].due > event.due { offset -= 1 }
    events.insert(event, at: offset)
  }

  mutating func recordTrace(_ line: @autoclosure () -> String) {
    trace?.append("\(now.nanoseconds / 1000) \(line())")
  }

  /// The time of the next event or node deadline.
  var nextInstant: Instant {
    var next = events.first?.due ?? .distantFuture
    for server in servers.values { next = min(next, server.nextDeadline) }
    return next
  }

  /// Advances the clock to the earliest event or deadline and processes it. Returns false if
  /// nothing is due by `limit`.
  mutating func advance(until limit: Instant = .distantFuture) throws -> Bool {
    let next = nextInstant
    guard next <= limit, next < .distantFuture else { return false }
    stepsAtSameInstant = next > now ? 0 : stepsAtSameInstant + 1
    guard stepsAtSameInstant < 20_000 else {
      throw TestViolation("time stands still: a deadline that is not met")
    }
    now = max(now, next)
    if let event = events.first, event.due <= next {
      events.removeFirst()
      try process(event.kind)
    } else {
      for id in ids where isUp(id) && self[id].nextDeadline <= now {
        try step(id, .timePassed)
        break
      }
    }
    return true
  }

  private mutating func process(_ kind: EventKind) throws {
    switch kind {
    case .arrival(let envelope):
      guard isUp(envelope.to), try handshakeSucceeds(envelope) else { return }
      try step(envelope.to, [.received(envelope)] + takeBatchedInputs(at: envelope.to))
    case .logDone(let id, let runID):
      guard servers[id]?.runID == runID, isUp(id), servers[id]?.disk.hangs == false else { return }
      try finishWrite(of: id)
    case .hardStateDone(let id, let runID):
      guard servers[id]?.runID == runID, isUp(id), servers[id]?.disk.hangs == false else { return }
      try finishHardState(of: id)
    case .logReadDone(let id, let runID, let logRead):
      guard let server = servers[id], server.runID == runID, server.core != nil else { return }
      logReads += 1
      try step(id, .readBack(logRead, server.disk.entries(at: logRead.positions)))
    case .snapshotComplete(let id, let runID, let snapshot):
      guard servers[id]?.runID == runID, isUp(id) else { return }
      let known = servers[id]?.disk.snapshot?.position.index ?? .zero
      if snapshot.position.index > known || servers[id]?.disk.lostState == true {
        servers[id]?.disk.snapshot = snapshot
        servers[id]?.disk.lostState = false
      }
      try step(id, .snapshotReceived(snapshot))
    }
  }

  /// Models the peer handshake: each side must match the disk incarnation that the other expects.
  /// If the receiver does not, its actual incarnation is reported to the sender.
  private mutating func handshakeSucceeds(_ envelope: Envelope) throws -> Bool {
    let (from, to) = (envelope.from, envelope.to)
    guard let sender = servers[from], let receiver = servers[to] else { return false }
    if isUp(from), self[from].membership?.members[to] != nil {
      let trusted = self[from].membership?.members[to]?.incarnation
      if trusted != receiver.disk.incarnation {
        try step(from, .peerDisk(to, receiver.disk.incarnation))
        return false
      }
    }
    let trusted = self[to].membership?.members[from]?.incarnation
    return trusted == nil || trusted == sender.disk.incarnation
  }

  /// Removes and returns the messages that reach `id` within `batchWindow`.
  private mutating func takeBatchedInputs(at id: NodeID) -> [Input] {
    guard batchWindow > .zero else { return [] }
    var inputs: [Input] = []
    events.removeAll { event in
      guard event.due <= now + batchWindow, case .arrival(let envelope) = event.kind,
        envelope.to == id
      else { return false }
      inputs.append(.received(envelope))
      return true
    }
    return inputs
  }

  /// Processes all events and deadlines within `span`.
  mutating func run(for span: TimeSpan) throws {
    let end = now + span
    while try advance(until: end) {}
    now = end
  }

  /// Completes all pending deliveries and disk operations without advancing the clock.
  mutating func settle() throws {
    while let event = events.first {
      events.removeFirst()
      try process(event.kind)
    }
  }

  /// Runs until `condition` holds, and throws if that takes longer than `timeout`.
  mutating func run(
    atMost timeout: TimeSpan, until condition: (RaftTestCluster) -> Bool
  ) throws {
    let end = now + timeout
    while !condition(self) {
      guard try advance(until: end) else {
        throw TestViolation("it did not come true within \(timeout.milliseconds) ms")
      }
    }
  }
}
