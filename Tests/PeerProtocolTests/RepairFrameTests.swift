import BinaryCodec
import PeerProtocol
import RaftTypes
import Testing

@Suite("Repair frames")
struct RepairFrameTests {
  private func position(_ index: UInt64) -> LogPosition {
    LogPosition(term: Term(1), index: LogIndex(index))
  }

  private func entry(_ index: UInt64) -> Entry {
    Entry(position: position(index), logTime: .zero, payload: .snapshotMark)
  }

  @Test("duplicate or descending positions are rejected")
  func disorder() {
    for message: Message in [
      .repairRequest(RepairRequest(wanted: [position(2), position(2)])),
      .repairRequest(RepairRequest(wanted: [position(2), position(1)])),
      .repairReply(RepairReply(entries: [], absent: [position(2), position(1)])),
      .repairReply(RepairReply(entries: [entry(2), entry(2)], absent: [])),
      .repairReply(RepairReply(entries: [entry(2), entry(1)], absent: [])),
    ] {
      #expect(throws: PeerError.self) { try decoded(encoded([raft(message)])[...]) }
    }
  }

  @Test("a request with the maximum number of positions decodes, and a larger one fails")
  func limit() throws {
    let maximum = (1...UInt64(RepairRequest.maxPositions)).map(position)
    let fits = raft(.repairRequest(RepairRequest(wanted: maximum)))
    #expect(try decoded(encoded([fits])[...]) == [fits])
    let more = maximum + [position(UInt64(maximum.count) + 1)]
    #expect(throws: PeerError.self) {
      try decoded(encoded([raft(.repairRequest(RepairRequest(wanted: more)))])[...])
    }
  }
}
