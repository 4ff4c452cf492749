internal import Determinism
internal import RaftCore
internal import RaftTypes

/// A node in the model checker. It consists of the production Raft core, a disk, and the outgoing
/// messages that are waiting for a disk write to finish.
///
/// The value is the node's complete state, so equal nodes respond identically to an action.
struct ModelNode: Hashable, Sendable {
  /// The messages sent and entries committed in one step.
  struct StepOutput: Hashable, Sendable {
    var sent: [Envelope] = []
    var committed: [Entry] = []
  }

  private struct MessageAwaitingDiskSync: Hashable, Sendable {
    let hardState: HardState
    let envelope: Envelope
  }

  private(set) var core: RaftNode
  private(set) var disk: ModelDisk
  /// The node's local time. Clocks are independent, because the core's safety must not rely on
  /// them.
  private(set) var clock: Instant
  private var held: [MessageAwaitingDiskSync] = []
  private var runID: UInt64 = 1
  /// Every vote that this node has sent, across restarts.
  private var votes: SortedMap<Term, NodeID> = SortedMap()
  private let injectedBug: InjectedBug?

  init(
    _ id: NodeID, genesis: Entry, settings: Settings, at clock: Instant, seed: UInt64 = 0,
    injectedBug: InjectedBug? = nil
  ) {
    disk = ModelDisk(ModelClusterBootstrap.incarnation(of: id), genesis: genesis)
    core = RaftNode(
      id: id, settings: settings, recovered: disk.recovered, seed: seed &+ id.number, at: clock)
    self.clock = clock
    self.injectedBug = injectedBug
  }

  var id: NodeID { core.id }

  mutating func setClock(_ now: Instant) { clock = max(clock, now) }

  /// Passes an input to the Raft core at the current time.
  mutating func step(_ input: Input) throws(ModelCheckViolation) -> StepOutput {
    let old = core
    let effects = core.step(tamper(input), at: clock)
    if injectedBug == nil { try check(old, effects) }
    if let hardState = effects.ballot { disk.submit(hardState) }
    for write in effects.logWrites { disk.submit(write) }
    held += effects.afterBallot.map {
      MessageAwaitingDiskSync(hardState: core.ballot, envelope: $0)
    }
    var output = StepOutput(sent: effects.messages, committed: effects.committed)
    try release(into: &output)
    for envelope in effects.messages { try checkDurable(for: envelope) }
    if injectedBug == .acknowledgeBeforeSync {
      for write in effects.logWrites {
        guard let last = ModelDisk.entries(of: write).last else { continue }
        let completion = LogWriteCompletion(sequence: write.sequence, position: last.position)
        let more = try step(.logDurable(completion))
        output.sent += more.sent
        output.committed += more.committed
      }
    }
    return output
  }

  /// Completes the oldest pending hard state write.
  mutating func saveHardState() throws(ModelCheckViolation) -> StepOutput {
    guard let hardState = disk.finishHardState() else { return StepOutput() }
    var output = try step(.ballotDurable(hardState))
    try release(into: &output)
    return output
  }

  /// Completes the oldest pending log write.
  mutating func saveLog() throws(ModelCheckViolation) -> StepOutput {
    guard let completion = disk.finishWrite() else { return StepOutput() }
    return try step(.logDurable(completion))
  }

  /// Crashes the node and recovers it from its durable state.
  mutating func restart(seed: UInt64 = 0) {
    disk.crash()
    switch injectedBug {
    case .lostBallot: disk.loseHardState()
    case .emptyDisk: disk.wipe()
    case .voteBeforeBallot, .acknowledgeBeforeSync, .blindVote, nil: break
    }
    runID += 1
    held = []
    core = RaftNode(
      id: id, settings: core.settings, recovered: disk.recovered,
      seed: seed &+ id.number &+ runID << 8, at: clock)
  }

  private func tamper(_ input: Input) -> Input {
    guard injectedBug == .blindVote, case .received(let envelope) = input else { return input }
    func withUpToDateLog(_ request: VoteRequest) -> VoteRequest {
      VoteRequest(
        candidacy: request.candidacy, lastLog: max(request.lastLog, core.log.last),
        isTransfer: request.isTransfer)
    }
    let message: Message
    if case .preVoteRequest(let request) = envelope.message {
      message = .preVoteRequest(withUpToDateLog(request))
    } else if case .voteRequest(let request) = envelope.message {
      message = .voteRequest(withUpToDateLog(request))
    } else {
      return input
    }
    return .received(
      Envelope(from: envelope.from, to: envelope.to, term: envelope.term, message: message))
  }

  private mutating func release(into output: inout StepOutput) throws(ModelCheckViolation) {
    while let first = held.first, injectedBug == .voteBeforeBallot || isDurable(first.hardState) {
      held.removeFirst()
      try checkDurable(for: first.envelope)
      output.sent.append(first.envelope)
    }
  }

  private func isDurable(_ wanted: HardState) -> Bool {
    let saved = disk.hardState
    return saved.term > wanted.term
      || (saved.term == wanted.term && (wanted.vote == nil || wanted.vote == saved.vote))
  }

  // Checks the per-node invariants. These checks are skipped when a bug is deliberately injected,
  // to verify that the cluster-wide checks detect the bug.

  private func check(_ old: RaftNode, _ effects: Effects) throws(ModelCheckViolation) {
    do throws(InvariantViolation) {
      try core.checkInvariants()
      try core.checkTransition(from: old)
    } catch {
      throw ModelCheckViolation("\(error)")
    }
    guard effects.oldCopy == nil else {
      throw ModelCheckViolation("\(id) takes its disk for an old copy")
    }
    var applied = old.handedOut
    for entry in effects.committed {
      guard entry.index == applied.next, core.log.holds(entry.position) else {
        throw ModelCheckViolation("\(id) applies \(entry.position) behind \(applied)")
      }
      applied = entry.index
    }
  }

  /// Checks that an outgoing message is backed by durable state.
  private mutating func checkDurable(for envelope: Envelope) throws(ModelCheckViolation) {
    guard injectedBug == nil else { return }
    // The acknowledgement of a heartbeat promises nothing about the disk.
    if case .heartbeatReply(let reply) = envelope.message, reply.round > 0 { return }
    guard envelope.term <= disk.hardState.term else {
      throw ModelCheckViolation(
        "\(id) speaks in \(envelope.term), its disk knows \(disk.hardState)")
    }
    if case .voteReply(let reply) = envelope.message, reply.granted {
      try checkDurable(vote: envelope.to, in: envelope.term)
    }
    if case .voteRequest(let request) = envelope.message {
      try checkDurable(vote: id, in: request.candidacy)
    }
    if case .appendReply(.accepted(let durable)) = envelope.message, !disk.holds(durable) {
      throw ModelCheckViolation("\(id) acknowledges \(durable), which its disk lacks")
    }
  }

  private mutating func checkDurable(vote: NodeID, in term: Term) throws(ModelCheckViolation) {
    guard disk.hardState.term > term || disk.hardState == HardState(term: term, vote: vote) else {
      throw ModelCheckViolation(
        "\(id) votes for \(vote) in \(term), its disk has \(disk.hardState)")
    }
    if let earlier = votes[term], earlier != vote {
      throw ModelCheckViolation("\(id) votes for \(earlier) and for \(vote) in \(term)")
    }
    votes[term] = vote
  }
}
