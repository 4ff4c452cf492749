import Determinism
import RaftCore
import RaftTypes

// Steps one node, executes its effects in order and checks all invariants.
extension RaftTestCluster {
  mutating func step(_ id: NodeID, _ input: Input) throws { try step(id, [input]) }

  /// Processes several inputs as one batch.
  mutating func step(_ id: NodeID, _ inputs: [Input]) throws {
    guard let old = servers[id]?.core else { throw TestViolation("\(id) is down") }
    var core = old
    servers[id]?.core = nil
    let effects = core.step(inputs, at: now)
    servers[id]?.core = core
    recordTrace("\(id) \(inputs.map(TraceFormatter.line)) -> \(TraceFormatter.line(effects, core))")
    do {
      try core.checkInvariants()
      try core.checkTransition(from: old)
    } catch {
      throw TestViolation("\(error) after \(inputs.map(TraceFormatter.line))")
    }
    if core.isLeader, !old.isLeader || core.term > old.term { try oracle.recordElection(core) }
    if old.isLeader, !core.isLeader, !effects.relinquish {
      throw TestViolation("\(id) stopped leading \(old.term) and relinquished nothing")
    }
    try store(effects, of: id)
    try send(effects, of: id, core)
    try apply(effects, at: id, core, wasSound: old.isStateValid)
    try requests.record(effects, of: id)
    try handle(effects, ofSnapshotsAt: id, core)
    if effects.oldCopy != nil { try restartWithNewIncarnation(id) }
  }

  /// Mimics the runtime's handling of a disk that has lost acknowledged entries (decision 20).
  private mutating func restartWithNewIncarnation(_ id: NodeID) throws {
    try crash(id)
    servers[id]?.disk.loseHardState()
    start(id)
  }

  private mutating func store(_ effects: Effects, of id: NodeID) throws {
    guard let runID = servers[id]?.runID, let syncDelay = servers[id]?.disk.syncDelay else {
      return
    }
    if let hardState = effects.ballot {
      servers[id]?.disk.submit(hardState)
      servers[id]?.issued = hardState
      schedule(.hardStateDone(id, runID: runID), after: diskDelay + syncDelay * 2)
    }
    for write in effects.logWrites {
      guard let server = servers[id], write.sequence == server.lastSequence + 1 else {
        throw TestViolation(
          "\(id): write \(write.sequence) behind \(servers[id]?.lastSequence ?? 0)")
      }
      servers[id]?.lastSequence = write.sequence
      servers[id]?.disk.submit(.write(write))
      schedule(.logDone(id, runID: runID), after: diskDelay + syncDelay)
    }
    if !effects.restored.isEmpty { servers[id]?.disk.restore(effects.restored) }
    if let index = effects.compactThrough {
      servers[id]?.disk.submit(.compact(through: index))
      schedule(.logDone(id, runID: runID), after: diskDelay)
    }
  }

  private mutating func send(_ effects: Effects, of id: NodeID, _ core: RaftNode) throws {
    for write in effects.logWrites {
      if case .append(let entries) = write.change, let first = entries.first {
        let previous = LogIndex(first.index.number - 1)
        if let term = core.log.term(at: previous), core.log.holds(first.position) {
          try oracle.recordAppended(entries, after: LogPosition(term: term, index: previous))
        }
      }
    }
    for envelope in effects.messages { try transmit(envelope) }
    for envelope in effects.afterBallot {
      guard let hardState = servers[id]?.issued else {
        throw TestViolation("\(id) waits for a ballot that nobody writes")
      }
      servers[id]?.held.append((hardState, envelope))
    }
    try releaseHeld(of: id)
  }

  /// Sends a message after checking that its term, vote and acknowledgement are durable.
  mutating func transmit(_ envelope: Envelope) throws {
    guard let server = servers[envelope.from] else { return }
    let hardState = server.disk.hardState
    // The acknowledgement of a heartbeat promises nothing about the disk.
    let promisesNothing =
      if case .heartbeatReply(let reply) = envelope.message { reply.round > 0 } else { false }
    guard envelope.term <= hardState.term || promisesNothing else {
      throw TestViolation(
        "\(envelope.from) speaks in \(envelope.term), its disk knows \(hardState.term)")
    }
    try checkVote(envelope, server.disk)
    if case .appendReply(.accepted(let durable)) = envelope.message,
      !server.disk.holdsAll(through: durable)
    {
      throw TestViolation("\(envelope.from) acknowledges \(durable), which its disk lacks")
    }
    switch network.filter(envelope) {
    case .drop: return
    case .hold: heldMessages.append(envelope)
    case .deliver:
      for span in network.arrivals(of: envelope, &random) {
        schedule(.arrival(envelope), after: span)
      }
    }
  }

  private mutating func checkVote(_ envelope: Envelope, _ disk: TestDisk) throws {
    let hardState = disk.hardState
    switch envelope.message {
    case .voteReply(let reply) where reply.granted:
      guard hardState.term > envelope.term || hardState.vote == envelope.to else {
        throw TestViolation(
          "\(envelope.from) sends a vote for \(envelope.to); its disk has \(hardState)")
      }
      try oracle.recordVote(disk.incarnation, for: envelope.to, in: envelope.term)
    case .voteRequest(let request):
      guard hardState.term > request.candidacy || hardState.vote == envelope.from else {
        throw TestViolation("\(envelope.from) campaigns before its vote is on disk")
      }
      try oracle.recordVote(disk.incarnation, for: envelope.from, in: request.candidacy)
    case .preVoteRequest, .preVoteReply, .voteReply, .append, .appendReply, .heartbeat,
      .heartbeatReply, .snapshotChunk, .snapshotReply, .timeoutNow, .readIndexRequest,
      .readIndexReply, .repairRequest, .repairReply:
      break
    }
  }

  func isCovered(_ held: HardState, by disk: HardState?) -> Bool {
    guard let disk else { return false }
    return disk.term > held.term || (disk.term == held.term && (held.vote == nil || disk == held))
  }

  mutating func releaseHeld(of id: NodeID) throws {
    while let first = servers[id]?.held.first,
      isCovered(first.hardState, by: servers[id]?.disk.hardState)
    {
      servers[id]?.held.removeFirst()
      try transmit(first.envelope)
    }
  }

  // MARK: Disk completions

  mutating func finishWrite(of id: NodeID) throws {
    guard let completion = try servers[id]?.disk.finishNext() else { return }
    try step(id, .logDurable(completion))
  }

  mutating func finishHardState(of id: NodeID) throws {
    guard let hardState = servers[id]?.disk.finishHardState() else { return }
    try step(id, .ballotDurable(hardState))
    try releaseHeld(of: id)
  }

  /// Completes all pending writes of a hung disk.
  mutating func resume(_ id: NodeID) throws {
    servers[id]?.disk.hangs = false
    while servers[id]?.disk.hardStates.isEmpty == false { try finishHardState(of: id) }
    while servers[id]?.disk.queue.isEmpty == false { try finishWrite(of: id) }
  }
}
