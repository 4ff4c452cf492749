internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import RaftCore
internal import RaftTypes

/// Observes all nodes and checks Raft's safety properties (figure 3 of the paper): election safety,
/// log matching, leader completeness and state machine safety. Also checks client responses.
struct SafetyOracle {
  private struct ObservedEntry {
    let entry: Entry
    let previous: LogPosition
  }

  /// The positions of the committed entries, starting at index 1. For each entry, `commitTerms`
  /// holds the term in which it was first observed to be committed.
  private(set) var committedPositions: [LogPosition] = []
  private var commitTerms: [Term] = []
  /// Every entry that any log ever held, by index. One index can have entries of several terms.
  private var slots: [[ObservedEntry]] = []
  private var leaders = SortedMap<Term, NodeID>()
  /// The state hash after each index, as reported by the first node to apply it.
  private var hashes: [UInt64?] = []
  /// The values of committed writes. `rejected` has the values of writes reported as not applied.
  private(set) var written: Set<UInt64> = []
  private var rejected: Set<UInt64> = []
  var responseChecker = ResponseChecker()
  var ledger = WriteLedger()
  /// The current simulation time, for lease checks.
  var now = Instant(nanoseconds: 0)
  /// The highest log index in any client response.
  private(set) var acknowledged = LogIndex.zero
  private(set) var elections = 0
  private(set) var exemptions = Counts<SimulatorExemption>()
  /// Terms whose election was started by a leadership transfer.
  private var transfers: Set<Term> = []

  private var epochStarts: [(index: LogIndex, membership: Membership, revision: UInt64)] = []

  var lastCommitted: LogIndex { LogIndex(UInt64(committedPositions.count)) }

  /// The committed configurations and their log indexes.
  private var configurations: [(index: LogIndex, membership: Membership)] = []
  var configuration: (index: LogIndex, membership: Membership)? { configurations.last }

  /// The committed membership in effect at `index`.
  func membership(at index: LogIndex) -> Membership? {
    configurations.last { $0.index <= index }?.membership
  }

  /// Whether an uncommitted configuration can still be committed. It cannot once another entry has
  /// been committed at its index.
  func mayCommit(_ configuration: MembershipAtLogIndex) -> Bool {
    configuration.index > lastCommitted
  }

  /// Whether this is the committed entry at its index. True for index zero.
  func isCommitted(_ position: LogPosition) -> Bool {
    guard position.index > .zero else { return true }
    let offset = Int(position.index.number) - 1
    return committedPositions.indices.contains(offset) && committedPositions[offset] == position
  }

  func committedEntry(at index: LogIndex) -> Entry? {
    let offset = Int(index.number)
    return offset < slots.count
      ? slots[offset].first { isCommitted($0.entry.position) }?.entry : nil
  }

  /// Encodes the unique number of a client's write as an 8-byte little-endian value.
  static func value(_ number: UInt64) -> [UInt8] {
    (0..<8).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
  }

  static func number(_ bytes: some Collection<UInt8>) -> UInt64 {
    var number: UInt64 = 0
    var shift: UInt64 = 0
    for byte in bytes.prefix(8) {
      number |= UInt64(byte) << shift
      shift += 8
    }
    return number
  }

  // MARK: Logs

  /// Checks Raft's log matching property. Entries with the same index and term must be identical
  /// and have the same predecessor in every log. By induction, the logs then match up to that
  /// entry.
  mutating func recordEntries(
    _ entries: [Entry], after before: LogPosition, in node: NodeID
  ) throws(SimulationViolation) {
    var previous = before
    for entry in entries {
      let offset = Int(entry.index.number)
      while slots.count <= offset { slots.append([]) }
      if let known = slots[offset].first(where: { $0.entry.term == entry.term }) {
        guard known.entry == entry, known.previous == previous else {
          throw SimulationViolation(
            "log matching: \(node) has another \(entry.position) than others")
        }
      } else {
        slots[offset].append(ObservedEntry(entry: entry, previous: previous))
      }
      previous = entry.position
    }
  }

  /// Checks state machine safety: only one entry is ever committed at an index.
  mutating func recordCommit(
    _ position: LogPosition, by node: NodeID, in term: Term
  ) throws(SimulationViolation) {
    let offset = Int(position.index.number) - 1
    if offset < committedPositions.count {
      guard committedPositions[offset] == position else {
        throw SimulationViolation(
          "\(node) commits \(position) where \(committedPositions[offset]) is chosen")
      }
      return
    }
    guard offset == committedPositions.count else {
      throw SimulationViolation("\(node) commits \(position), the history ends at \(lastCommitted)")
    }
    committedPositions.append(position)
    commitTerms.append(term)
    try record(position)
  }

  private mutating func record(_ position: LogPosition) throws(SimulationViolation) {
    let offset = Int(position.index.number)
    guard offset < slots.count,
      let slot = slots[offset].first(where: { $0.entry.term == position.term })
    else { throw SimulationViolation("\(position) is chosen and was never written") }
    try checkGate(slot.entry)
    responseChecker.apply(slot.entry, at: now)
    switch slot.entry.payload {
    case .genesis(_, let membership), .membership(let membership):
      try checkTransition(membership, at: position)
      configurations.append((position.index, membership))
    case .command, .termStart, .address, .snapshotMark, .level: break
    }
    guard case .command(let bytes) = slot.entry.payload else { return }
    if let command = try? Command(decoding: bytes) {
      try ledger.recordCommit(command, at: position)
    }
    for value in Self.values(in: bytes) {
      written.insert(value)
      guard !rejected.contains(value) else {
        throw SimulationViolation(
          "the write of \(value) is in \(position); its client heard: not applied")
      }
    }
  }

  /// Checks that the simulated nodes change no state before they have raised the level of old data.
  private func checkGate(_ entry: Entry) throws(SimulationViolation) {
    guard responseChecker.store.level < .oldestLive, entry.term > StoredLogs.lastTerm else {
      return
    }
    switch entry.payload {
    case .command, .address:
      throw SimulationViolation("gate: \(entry.position) was proposed below the live level")
    case .genesis, .membership, .termStart, .snapshotMark, .level: break
    }
  }

  // Checks that voters change in the two steps of joint consensus (Raft §6). First, a joint
  // configuration must list the previous voters as its outgoing set. Then the next configuration
  // must keep the joint configuration's incoming voters.
  private func checkTransition(_ next: Membership, at position: LogPosition)
    throws(SimulationViolation)
  {
    guard let former = configurations.last?.membership else { return }
    let isStep =
      next.outgoing.map { !former.isJoint && $0 == former.voters } ?? (next.voters == former.voters)
    guard isStep else {
      throw SimulationViolation(
        "the configuration of \(position) does not follow from the one before")
    }
  }

  static func values(in bytes: Bytes) -> [UInt64] {
    guard let command = try? Command(decoding: bytes) else { return [] }
    switch command.operation {
    case .put(let put), .putFor(let put, _): return [number(put.value)]
    case .transaction(let transaction):
      return (transaction.success + transaction.failure).compactMap { step in
        if case .put(let put) = step { number(put.value.suffix(8)) } else { nil }
      }
    case .delete, .compact, .session, .lease, .add, .settle, .release, .service, .auth,
      .raiseRevision, .quota:
      return []
    }
  }

  /// Checks that all nodes have the same state hash after applying the same index.
  mutating func recordApplied(
    _ index: LogIndex, hash: UInt64, by node: NodeID
  ) throws(SimulationViolation) {
    let offset = Int(index.number)
    while hashes.count <= offset { hashes.append(nil) }
    guard let known = hashes[offset] else {
      hashes[offset] = hash
      return
    }
    guard known == hash else {
      throw SimulationViolation(
        "\(node) has another state at \(index) than others: nothing may depend on the node")
    }
  }

  /// The state hash after a committed entry, if a node has reported it.
  func stateHash(at position: LogPosition) -> UInt64? {
    let offset = Int(position.index.number)
    return isCommitted(position) && offset < hashes.count ? hashes[offset] : nil
  }

  // MARK: Recovery epochs

  /// The highest index that any log has held.
  var lastWritten: LogIndex { LogIndex(UInt64(max(slots.count, 1) - 1)) }

  /// An oracle for which exactly the log that ends at `last` is committed. A recovery may keep
  /// entries that this oracle never saw committed.
  func replayed(through last: LogPosition, at now: Instant) throws(SimulationViolation)
    -> SafetyOracle
  {
    var entries: [Entry] = []
    var position = last
    while position.index > .zero {
      let known = position.index <= lastWritten ? slots[Int(position.index.number)] : []
      guard let slot = known.first(where: { $0.entry.term == position.term }) else {
        throw SimulationViolation("epochs: \(position) is restored and was never written")
      }
      entries.append(slot.entry)
      position = slot.previous
    }
    var oracle = SafetyOracle()
    oracle.now = now
    try oracle.recordEntries(entries.reversed(), after: .origin, in: NodeID(1))
    for entry in entries.reversed() {
      try oracle.recordCommit(entry.position, by: NodeID(1), in: entry.term)
      for start in epochStarts where start.index == entry.index {
        oracle.beginEpoch(start.membership, revision: start.revision)
      }
    }
    _ = oracle.responseChecker.takeExpired()
    return oracle
  }

  /// Starts a recovery epoch after the last committed entry.
  mutating func beginEpoch(_ membership: Membership, revision: UInt64) {
    epochStarts.append((lastCommitted, membership, revision))
    configurations.append((lastCommitted, membership))
    responseChecker.resume(at: revision)
  }

  // MARK: Leaders

  /// Checks that the node that a successful transfer names has won the term of the response.
  func checkTransfer(_ reply: ClientReply) throws(SimulationViolation) {
    guard case .transferred(let node) = reply.body, leaders[reply.header.term] != node else {
      return
    }
    throw SimulationViolation(
      "false transfer: \(reply.header.node) reports \(node), which has not won \(reply.header.term)"
    )
  }

  /// Checks election safety and leader completeness.
  mutating func recordLeader(_ node: RaftNode) throws(SimulationViolation) {
    if let other = leaders[node.term] {
      guard other == node.id else {
        throw SimulationViolation("election safety: \(other) and \(node.id) lead \(node.term)")
      }
      return
    }
    leaders[node.term] = node.id
    elections += 1
    // The new leader must have the recent entries that were committed in terms before its own. It
    // need not have entries committed in later terms, because a paused candidate may resume and win
    // its election after the cluster has moved to a newer term.
    for offset in committedPositions.indices.suffix(64) {
      let position = committedPositions[offset]
      guard position.index <= node.log.base.index || node.log.holds(position) else {
        guard commitTerms[offset] < node.term else {
          exemptions.add(.candidateWinsPastTerm)
          continue
        }
        throw SimulationViolation(
          "leader completeness: \(node.id) leads \(node.term) without \(position)")
      }
    }
  }

  mutating func recordTransfer(_ term: Term) { transfers.insert(term) }
  func isTransfer(_ term: Term) -> Bool { transfers.contains(term) }

  // MARK: Clients

  /// Checks that an acknowledged write is committed.
  mutating func recordAcknowledgment(_ value: UInt64, _ stamp: ReplyHeader)
    throws(SimulationViolation)
  {
    guard written.contains(value) else {
      throw SimulationViolation("\(stamp.node) acknowledges \(value), which no chosen entry holds")
    }
    try recordResponse(stamp)
  }

  /// Checks that a response reflects only committed state.
  mutating func recordResponse(_ stamp: ReplyHeader) throws(SimulationViolation) {
    guard stamp.index <= lastCommitted else {
      throw SimulationViolation(
        "\(stamp.node) answers from \(stamp.index), chosen is \(lastCommitted)")
    }
    acknowledged = max(acknowledged, stamp.index)
  }

  /// Checks that a write reported as not applied is never committed.
  mutating func recordRejection(_ value: UInt64) throws(SimulationViolation) {
    rejected.insert(value)
    guard !written.contains(value) else {
      throw SimulationViolation("a client heard of \(value): not applied; a chosen entry holds it")
    }
  }
}
