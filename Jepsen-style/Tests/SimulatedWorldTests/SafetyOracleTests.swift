import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import SimulatedWorld

@Suite("The safety oracle detects violations")
struct SafetyOracleTests {
  private let a = NodeID(1)
  private let b = NodeID(2)

  private func position(_ term: UInt64, _ index: UInt64) -> LogPosition {
    LogPosition(term: Term(term), index: LogIndex(index))
  }

  private func entry(_ term: UInt64, _ index: UInt64, value: UInt64 = 0) -> Entry {
    let put = Put(key: [1], value: SafetyOracle.value(value)[...])
    return Entry(
      position: position(term, index), logTime: .zero,
      payload: .command(Command(.put(put)).encoded()[...]))
  }

  private func header(_ index: UInt64) -> ReplyHeader {
    ReplyHeader(node: a, term: Term(1), index: LogIndex(index), revision: Revision(1))
  }

  @Test("log matching: one position, one entry, one predecessor")
  func logMatching() throws {
    var oracle = SafetyOracle()
    try oracle.recordEntries([entry(1, 1, value: 5)], after: .origin, in: a)
    try oracle.recordEntries([entry(1, 1, value: 5)], after: .origin, in: b)
    #expect(throws: SimulationViolation.self) {
      try oracle.recordEntries([entry(1, 1, value: 6)], after: .origin, in: b)
    }
    try oracle.recordEntries([entry(2, 1)], after: .origin, in: b)
    try oracle.recordEntries([entry(2, 2)], after: position(2, 1), in: b)
    #expect(throws: SimulationViolation.self) {
      try oracle.recordEntries([entry(2, 2)], after: position(1, 1), in: a)
    }
  }

  @Test("state-machine safety: an index is committed once, and none is skipped")
  func committedOnce() throws {
    var oracle = SafetyOracle()
    try oracle.recordEntries([entry(1, 1)], after: .origin, in: a)
    try oracle.recordCommit(position(1, 1), by: a, in: Term(9))
    try oracle.recordCommit(position(1, 1), by: b, in: Term(9))
    #expect(throws: SimulationViolation.self) {
      try oracle.recordCommit(position(2, 1), by: b, in: Term(9))
    }
    #expect(throws: SimulationViolation.self) {
      try oracle.recordCommit(position(1, 3), by: a, in: Term(9))
    }
  }

  @Test("equal prefixes have equal states")
  func states() throws {
    var oracle = SafetyOracle()
    try oracle.recordApplied(LogIndex(4), hash: 9, by: a)
    try oracle.recordApplied(LogIndex(4), hash: 9, by: b)
    #expect(throws: SimulationViolation.self) {
      try oracle.recordApplied(LogIndex(4), hash: 8, by: b)
    }
  }

  @Test("an uncommitted write must not be acknowledged")
  func uncommittedAcknowledgment() throws {
    var oracle = SafetyOracle()
    #expect(throws: SimulationViolation.self) { try oracle.recordAcknowledgment(5, header(0)) }
    try oracle.recordEntries([entry(1, 1, value: 5)], after: .origin, in: a)
    try oracle.recordCommit(position(1, 1), by: a, in: Term(9))
    try oracle.recordAcknowledgment(5, header(1))
    #expect(oracle.acknowledged == LogIndex(1))
  }

  @Test("a write reported as not_applied must never be committed")
  func rejected() throws {
    var before = SafetyOracle()
    try before.recordRejection(5)
    try before.recordEntries([entry(1, 1, value: 5)], after: .origin, in: a)
    #expect(throws: SimulationViolation.self) {
      try before.recordCommit(position(1, 1), by: a, in: Term(9))
    }
    var after = SafetyOracle()
    try after.recordEntries([entry(1, 1, value: 5)], after: .origin, in: a)
    try after.recordCommit(position(1, 1), by: a, in: Term(9))
    #expect(throws: SimulationViolation.self) { try after.recordRejection(5) }
  }

  @Test("no response may reflect uncommitted state")
  func future() throws {
    var oracle = SafetyOracle()
    #expect(throws: SimulationViolation.self) { try oracle.recordResponse(header(3)) }
  }
}
