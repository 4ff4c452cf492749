import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import SimulatedWorld

@Suite("Responses are checked against a reference store")
struct ResponseCheckerTests {
  private static let key = Bytes("x1".utf8)

  private var checker = ResponseChecker()
  private var index: UInt64 = 0

  private mutating func commit(_ operation: Command.Operation, sequence: SessionSequence? = nil)
    -> Bytes
  {
    index += 1
    let bytes = Command(operation, stamp: sequence).encoded()[...]
    checker.apply(
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex(index)),
        logTime: LogTime(milliseconds: index), payload: .command(bytes)))
    return bytes
  }

  private var header: ReplyHeader {
    ReplyHeader(node: NodeID(1), term: Term(1), index: LogIndex(index), revision: Revision(1))
  }

  private func put(_ text: String) -> Command.Operation {
    .put(Put(key: Self.key, value: Bytes(text.utf8), wantsPrevious: true))
  }

  private func item(_ text: String, created: UInt64, written: UInt64, version: UInt64) -> KeyValue {
    KeyValue(
      key: Self.key, value: Bytes(text.utf8), createRevision: Revision(created),
      modRevision: Revision(written), version: version, lease: nil)
  }

  @Test("only the correct result of a write is accepted")
  mutating func writes() throws {
    _ = commit(put("a"))
    let second = commit(put("b"))
    let old = item("a", created: 2, written: 2, version: 1)
    let (checker, header) = (checker, header)
    try checker.check(
      second, CommandResult(revision: Revision(3), outcome: .put(previous: old)), header)
    #expect(throws: SimulationViolation.self) {
      try checker.check(
        second, CommandResult(revision: Revision(2), outcome: .put(previous: old)), header)
    }
    #expect(throws: SimulationViolation.self) {
      try checker.check(
        second, CommandResult(revision: Revision(3), outcome: .put(previous: nil)), header)
    }
  }

  @Test("a response to an uncommitted command is a violation")
  func uncommitted() {
    #expect(throws: SimulationViolation.self) {
      try checker.check(
        Command(put("a")).encoded()[...],
        CommandResult(revision: Revision(2), outcome: .put(previous: nil)), header)
    }
  }

  @Test("a read must match the state at its revision, including deletions")
  mutating func reads() throws {
    _ = commit(put("a"))
    _ = commit(.delete(Delete(range: .key(Self.key))))
    let query = RangeQuery(range: .all, revision: Revision(2))
    let present = RangeResult(
      items: [item("a", created: 2, written: 2, version: 1)], count: 1, more: false,
      readRevision: Revision(2))
    let deleted = RangeResult(items: [], count: 0, more: false, readRevision: Revision(3))
    let (checker, header) = (checker, header)
    try checker.check(query, present, header)
    try checker.check(RangeQuery(range: .all), deleted, header)
    #expect(throws: SimulationViolation.self) {
      try checker.check(RangeQuery(range: .all), present, header)
    }
  }

  @Test("only a compacted revision may be reported as compacted")
  mutating func compaction() throws {
    _ = commit(put("a"))
    _ = commit(put("b"))
    _ = commit(.compact(Revision(3)))
    let (old, kept) = (
      RangeQuery(range: .all, revision: Revision(2)), RangeQuery(range: .all, revision: Revision(3))
    )
    let (checker, header) = (checker, header)
    try checker.checkCompacted(old, header)
    #expect(throws: SimulationViolation.self) { try checker.checkCompacted(kept, header) }
  }

  @Test("a session write that is committed twice is applied once")
  mutating func sessions() throws {
    _ = commit(.session(.open(timeToLive: 1000)))
    let sequence = SessionSequence(session: 1, sequence: 1)
    let once = CommandResult(revision: Revision(2), outcome: .put(previous: nil))
    let bytes = commit(put("a"), sequence: sequence)
    _ = commit(put("a"), sequence: sequence)
    let (checker, header) = (checker, header)
    try checker.check(bytes, once, header)
    let twice = CommandResult(
      revision: Revision(3),
      outcome: .put(previous: item("a", created: 2, written: 2, version: 1)))
    #expect(throws: SimulationViolation.self) { try checker.check(bytes, twice, header) }
  }
}
