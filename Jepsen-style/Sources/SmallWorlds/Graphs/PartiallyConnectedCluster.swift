internal import Determinism
internal import RaftCore
internal import RaftTypes

/// A small cluster in virtual time whose messages travel only over the given links, with a short
/// delay and no loss. Clients write once per minimum election timeout, which keeps logs short.
struct PartiallyConnectedCluster {
  /// A leader and its term.
  struct LeaderTerm: Hashable {
    let leader: NodeID
    let term: Term
  }

  private enum Event {
    case arrival(Envelope)
    case hardStateSaved(Int)
    case logSaved(Int)
    case proposal
  }

  private struct ScheduledEvent {
    let due: Instant
    let event: Event
  }

  let settings: Settings
  var links: ConnectivityGraph
  private(set) var nodes: [ModelNode]
  // Each node's next timer deadline. `leading` holds each node's term if that node is a leader.
  // Both are cached because they are read after every event.
  private var deadlines: [Instant]
  private var leading: [Term?]
  private(set) var now = Instant(nanoseconds: 1_000_000_000)
  /// Whether clients are sending writes.
  var isWriting = false
  /// The leader with the highest term, if any.
  private(set) var leadership: LeaderTerm?
  private(set) var leadershipSince: Instant
  private(set) var leaderChanges = 0
  /// The number of proposals sent to leaders.
  private(set) var proposed = 0
  private(set) var committed = 0
  // Ordered by due time, then by insertion.
  private var eventQueue: [ScheduledEvent] = []
  private var random: SeededRandom

  init(_ links: ConnectivityGraph, seed: UInt64, settings: Settings) {
    self.links = links
    self.settings = settings
    random = SeededRandom(seed: seed)
    leadershipSince = now
    let genesis = ModelClusterBootstrap.genesis(links.count)
    var made: [ModelNode] = []
    for id in ModelClusterBootstrap.ids(links.count) {
      made.append(
        ModelNode(id, genesis: genesis, settings: settings, at: now, seed: random.next()))
    }
    nodes = made
    deadlines = made.map(\.core.nextDeadline)
    leading = made.map { _ in nil }
    schedule(.proposal, after: settings.minElectionTimeout)
  }

  /// Processes events until `end`, or until `isDone` returns true.
  /// - Returns: Whether `isDone` returned true.
  @discardableResult
  mutating func run(
    until end: Instant, isDone: (PartiallyConnectedCluster) -> Bool = { _ in false }
  ) throws(ModelCheckViolation) -> Bool {
    while !isDone(self) {
      let (index, deadline) = nextDeadline
      guard let first = eventQueue.first, min(first.due, deadline) <= end else {
        now = end
        return false
      }
      if deadline < first.due {
        now = max(now, deadline)
        try step(index, .timePassed)
      } else {
        now = max(now, first.due)
        eventQueue.removeFirst()
        try handle(first.event)
      }
    }
    return true
  }

  /// Passes an input to the node at `index` at the current time, and applies its output.
  mutating func step(_ index: Int, _ input: Input) throws(ModelCheckViolation) {
    nodes[index].setClock(now)
    applyOutput(try nodes[index].step(input), of: index)
  }

  /// Whether all logs are equal, durable and fully committed.
  var isQuiet: Bool {
    nodes.allSatisfy {
      $0.core.log.last == nodes[0].core.log.last && $0.disk.pendingWrites.isEmpty
        && $0.core.commit == $0.core.log.last.index
    }
  }

  private var nextDeadline: (Int, Instant) {
    var index = 0
    for other in deadlines.indices where deadlines[other] < deadlines[index] { index = other }
    return (index, deadlines[index])
  }

  private mutating func handle(_ event: Event) throws(ModelCheckViolation) {
    switch event {
    case .arrival(let envelope): try step(Self.nodeIndex(envelope.to), .received(envelope))
    case .hardStateSaved(let index):
      nodes[index].setClock(now)
      applyOutput(try nodes[index].saveHardState(), of: index)
    case .logSaved(let index):
      nodes[index].setClock(now)
      applyOutput(try nodes[index].saveLog(), of: index)
    case .proposal:
      schedule(.proposal, after: settings.minElectionTimeout)
      for index in nodes.indices where isWriting && leading[index] != nil {
        proposed += 1
        let requestID = UInt64(proposed)
        let proposal = Proposal(ticket: requestID, payload: .command([UInt8(requestID & 0xff)]))
        try step(index, .propose([proposal], .zero))
      }
    }
  }

  private mutating func applyOutput(_ output: ModelNode.StepOutput, of index: Int) {
    for envelope in output.sent where links[index, Self.nodeIndex(envelope.to)] {
      schedule(
        .arrival(envelope), after: random.span(from: .microseconds(100), to: .milliseconds(2)))
    }
    awaitDisk(of: index)
    deadlines[index] = nodes[index].core.nextDeadline
    let term = nodes[index].core.isLeader ? nodes[index].core.term : nil
    if term != leading[index] {
      leading[index] = term
      observe()
    }
    for entry in output.committed where entry.term == term {
      if case .command = entry.payload { committed += 1 }
    }
  }

  // Schedules a completion event for each of the node's pending disk writes, unless one is already
  // scheduled.
  private mutating func awaitDisk(of index: Int) {
    let (hardStates, logs) = (
      nodes[index].disk.pendingHardStates.count, nodes[index].disk.pendingWrites.count
    )
    guard hardStates + logs > 0 else { return }
    var inFlight = (ballots: 0, logs: 0)
    for scheduled in eventQueue {
      if case .hardStateSaved(index) = scheduled.event { inFlight.ballots += 1 }
      if case .logSaved(index) = scheduled.event { inFlight.logs += 1 }
    }
    for _ in inFlight.ballots..<max(inFlight.ballots, hardStates) {
      schedule(.hardStateSaved(index), after: .microseconds(300))
    }
    for _ in inFlight.logs..<max(inFlight.logs, logs) {
      schedule(.logSaved(index), after: .microseconds(300))
    }
  }

  private mutating func observe() {
    var seen: LeaderTerm?
    for (index, term) in leading.enumerated() {
      if let term, term > seen?.term ?? .zero {
        seen = LeaderTerm(leader: nodes[index].id, term: term)
      }
    }
    guard seen != leadership else { return }
    leadership = seen
    leadershipSince = now
    if seen != nil { leaderChanges += 1 }
  }

  private mutating func schedule(_ event: Event, after span: TimeSpan) {
    let due = now + span
    var index = eventQueue.count
    while index > 0, eventQueue[index - 1].due > due { index -= 1 }
    eventQueue.insert(ScheduledEvent(due: due, event: event), at: index)
  }

  private static func nodeIndex(_ id: NodeID) -> Int { Int(id.number) - 1 }
}
