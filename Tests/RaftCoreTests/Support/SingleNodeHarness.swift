import BinaryCodec
import Determinism
import RaftTypes

@testable import RaftCore

/// A single Raft node whose disk completions and peer messages are supplied by the test.
struct SingleNodeHarness {
  var node: RaftNode
  var now = Instant(nanoseconds: 1_000_000_000)
  /// Effects of the last step.
  var effects = Effects()

  /// Node 1 of `voters`, with a log of the genesis entry and one command of each of `terms`.
  init(
    voters: Int = 3, log terms: [UInt64] = [], hardState: HardState = .blank,
    settings: Settings = .lan,
    faulty: [UInt64] = [], possiblyTornFrom: UInt64? = nil
  ) {
    var slots = [LogSlot.entry(SingleNodeHarness.genesis(voters))]
    for (offset, term) in terms.enumerated() {
      let entry = SingleNodeHarness.entry(term, UInt64(offset) + 2)
      slots.append(faulty.contains(entry.index.number) ? .faulty(entry.position) : .entry(entry))
    }
    var recovered = RecoveredRaftState(
      ballot: hardState, incarnation: DiskIncarnation(100), snapshot: nil, base: .origin,
      slots: slots)
    recovered.possiblyTornFrom = possiblyTornFrom.map { LogIndex($0) }
    node = RaftNode(id: n1, settings: settings, recovered: recovered, seed: 1, at: now)
    now = now + settings.minElectionTimeout
  }

  static func genesis(_ voters: Int) -> Entry {
    let membership = Membership(voters: (1...voters).map { RaftTestCluster.member(UInt64($0)) })
    return Entry(
      position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
      payload: .genesis(ClusterID(7, epoch: 1), membership))
  }

  static func entry(_ term: UInt64, _ index: UInt64) -> Entry {
    Entry(
      position: at(term, index), logTime: LogTime(milliseconds: index),
      payload: .command(Bytes("t\(term)i\(index)".utf8)))
  }

  static func entries(_ term: UInt64, _ indexes: ClosedRange<UInt64>) -> [Entry] {
    indexes.map { entry(term, $0) }
  }

  @discardableResult
  mutating func step(_ input: Input) throws -> Effects {
    let old = node
    effects = node.step(input, at: now)
    try node.checkInvariants()
    try node.checkTransition(from: old)
    return effects
  }

  @discardableResult
  mutating func receive(
    _ message: Message, from peer: NodeID = n2, term: UInt64
  ) throws -> Effects {
    try step(
      .received(Envelope(from: peer, to: n1, term: Term(term), message: message)))
  }

  @discardableResult
  mutating func append(
    _ entries: [Entry], after previous: LogPosition, commit: UInt64 = 0, from peer: NodeID = n2,
    term: UInt64
  ) throws -> Effects {
    try receive(
      .append(Append(previous: previous, entries: entries, commit: LogIndex(commit))), from: peer,
      term: term)
  }

  @discardableResult
  mutating func wait(_ span: TimeSpan) throws -> Effects {
    now = now + span
    return try step(.timePassed)
  }

  @discardableResult
  mutating func advanceToDeadline() throws -> Effects {
    now = max(now, node.nextDeadline)
    return try step(.timePassed)
  }

  /// Reports all disk writes in the given effects as durable.
  @discardableResult
  mutating func completeWrites(_ issued: Effects) throws -> Effects {
    var all = Effects()
    if let hardState = issued.ballot { all.add(try step(.ballotDurable(hardState))) }
    for write in issued.logWrites { all.add(try step(.logDurable(write.completion))) }
    effects = all
    return all
  }

  mutating func saveHardState() throws {
    if node.isSavingHardState { try step(.ballotDurable(node.ballot)) }
  }

  /// Follows node 2 in term 1, which is durable.
  mutating func follow() throws {
    try receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 1)
    try saveHardState()
  }

  /// Wins an election. The term's first entry is not yet durable.
  @discardableResult
  mutating func becomeLeader() throws -> Effects {
    try saveHardState()
    try advanceToDeadline()
    let candidacy = node.term.next
    for peer in peers {
      guard case .preCandidate = node.role else { break }
      try receive(.preVoteReply(.granting(candidacy)), from: peer, term: node.term.number)
    }
    guard let hardState = effects.ballot ?? pendingHardState else {
      throw TestViolation("no candidate")
    }
    var won = try step(.ballotDurable(hardState))
    for peer in peers where !node.isLeader {
      try receive(.voteReply(.granting(candidacy)), from: peer, term: node.term.number)
      won = effects
    }
    guard node.isLeader else { throw TestViolation("no leader: \(node.role)") }
    return won
  }

  /// Wins an election and commits the term's first entry on this node and node 2.
  mutating func becomeLeaderAndCommit() throws {
    let won = try becomeLeader()
    try completeWrites(won)
    try accept(node.log.last, from: n2)
  }

  mutating func acknowledgeHeartbeat(from peer: NodeID) throws {
    guard case .leader(let leadership) = node.role else { return }
    let reply = HeartbeatReply(
      round: leadership.rounds.newest, mark: nil, applied: .zero, needsState: false, isFit: true,
      stickiness: .zero)
    try step(
      .received(Envelope(from: peer, to: node.id, term: node.term, message: .heartbeatReply(reply)))
    )
  }

  mutating func accept(_ position: LogPosition, from peer: NodeID) throws {
    try receive(
      .appendReply(.accepted(durable: position)), from: peer, term: node.term.number)
  }

  @discardableResult
  mutating func propose(_ texts: String...) throws -> Effects {
    let proposals = texts.enumerated().map {
      Proposal(ticket: UInt64($0.offset) + 1, payload: .command(Bytes($0.element.utf8)))
    }
    return try step(.propose(proposals, LogTime(milliseconds: 5)))
  }

  private var peers: [NodeID] { (node.membership?.voters ?? []).filter { $0 != n1 } }
  private var pendingHardState: HardState? {
    if case .candidate = node.role { node.ballot } else { nil }
  }
}

let n1 = NodeID(1)
let n2 = NodeID(2)
let n3 = NodeID(3)
let n4 = NodeID(4)
let n5 = NodeID(5)

/// Shorthand for a `LogPosition`.
func at(_ term: UInt64, _ index: UInt64) -> LogPosition {
  LogPosition(term: Term(term), index: LogIndex(index))
}

extension VoteReply {
  static func granting(_ candidacy: Term) -> VoteReply {
    VoteReply(candidacy: candidacy, granted: true, leaderSilence: .zero)
  }
  static func denying(_ candidacy: Term) -> VoteReply {
    VoteReply(candidacy: candidacy, granted: false, leaderSilence: .zero)
  }
}

extension LogWrite {
  /// The completion that the disk reports for this write.
  var completion: LogWriteCompletion {
    switch change {
    case .append(let entries), .fill(let entries):
      LogWriteCompletion(sequence: sequence, position: entries.last?.position ?? .origin)
    case .reset(let snapshot):
      LogWriteCompletion(sequence: sequence, position: snapshot.position)
    }
  }
}

extension Effects {
  mutating func add(_ other: Effects) {
    messages += other.messages
    self.afterBallot += other.afterBallot
    committed += other.committed
    logWrites += other.logWrites
    readsReady += other.readsReady
    self.rejectedReads += other.rejectedReads
  }

  /// All outgoing messages, including those that wait for the hard state to be durable.
  var allMessages: [Envelope] { messages + self.afterBallot }

  var appends: [Append] {
    allMessages.compactMap { if case .append(let append) = $0.message { append } else { nil } }
  }
  var appendReplies: [AppendReply] {
    allMessages.compactMap { if case .appendReply(let reply) = $0.message { reply } else { nil } }
  }
  var acknowledged: [LogPosition] {
    appendReplies.compactMap {
      if case .accepted(let position) = $0 { position } else { nil }
    }
  }
  var heartbeats: [Heartbeat] {
    allMessages.compactMap {
      if case .heartbeat(let heartbeat) = $0.message { heartbeat } else { nil }
    }
  }
  var heartbeatReplies: [HeartbeatReply] {
    allMessages.compactMap {
      if case .heartbeatReply(let reply) = $0.message { reply } else { nil }
    }
  }
  var voteRequests: [VoteRequest] {
    allMessages.compactMap {
      if case .voteRequest(let request) = $0.message { request } else { nil }
    }
  }
  var preVoteRequests: [VoteRequest] {
    allMessages.compactMap {
      if case .preVoteRequest(let request) = $0.message { request } else { nil }
    }
  }
  var voteReplies: [VoteReply] {
    allMessages.compactMap { if case .voteReply(let reply) = $0.message { reply } else { nil } }
  }
  var preVoteReplies: [VoteReply] {
    allMessages.compactMap { if case .preVoteReply(let reply) = $0.message { reply } else { nil } }
  }
  var readIndexReplies: [ReadIndexReply] {
    allMessages.compactMap {
      if case .readIndexReply(let reply) = $0.message { reply } else { nil }
    }
  }
  var repairRequests: [RepairRequest] {
    allMessages.compactMap {
      if case .repairRequest(let request) = $0.message { request } else { nil }
    }
  }
  var repairReplies: [RepairReply] {
    allMessages.compactMap { if case .repairReply(let reply) = $0.message { reply } else { nil } }
  }
  var timeoutNows: [TimeoutNow] {
    allMessages.compactMap {
      if case .timeoutNow(let request) = $0.message { request } else { nil }
    }
  }
}
