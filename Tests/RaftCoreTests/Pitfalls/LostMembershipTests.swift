import Determinism
import RaftCore
import RaftTypes
import Testing

@Suite("Corrupt membership entries")
struct LostMembershipTests {
  private let genesis = SingleNodeHarness.genesis(3)

  /// A node whose genesis entry is corrupt, so it has no membership.
  private func nodeWithoutMembership() -> RaftNode {
    let recovered = RecoveredRaftState(
      ballot: HardState(term: Term(1), vote: nil), incarnation: DiskIncarnation(100), snapshot: nil,
      base: .origin, slots: [.faulty(genesis.position), .entry(SingleNodeHarness.entry(1, 2))])
    return RaftNode(
      id: n1, settings: .lan, recovered: recovered, seed: 1, at: Instant(nanoseconds: 1))
  }

  private func envelope(_ message: Message) -> Envelope {
    Envelope(from: n2, to: n1, term: Term(1), message: message)
  }

  private func repairRequests(_ effects: Effects) -> [Envelope] {
    (effects.messages + effects.afterBallot).filter {
      if case .repairRequest = $0.message { true } else { false }
    }
  }

  @Test("pitfall 50: a node without a membership repairs it from any requesting peer")
  func repairsFromSender() throws {
    var node = nodeWithoutMembership()
    let now = Instant(nanoseconds: 2)
    #expect(node.membership == nil)
    let request = VoteRequest(
      candidacy: Term(2), lastLog: LogPosition(term: Term(1), index: LogIndex(2)),
      isTransfer: false)
    let issued = repairRequests(node.step(.received(envelope(.preVoteRequest(request))), at: now))
    #expect(issued.map(\.to) == [n2])
    #expect(issued.map(\.message) == [.repairRequest(RepairRequest(wanted: [genesis.position]))])
    let reply = RepairReply(entries: [genesis], absent: [])
    let effects = node.step(.received(envelope(.repairReply(reply))), at: now)
    #expect(node.membership?.voters == [n1, n2, n3])
    #expect(effects.logWrites.map(\.change) == [.fill([genesis])])
    try node.checkInvariants()
  }

  @Test("no repair request is sent for a reply, or once the membership is known")
  func noNeedlessRequests() {
    var node = nodeWithoutMembership()
    let now = Instant(nanoseconds: 2)
    let heartbeat = Message.heartbeatReply(HeartbeatReply(round: 1, mark: nil, applied: .zero))
    #expect(repairRequests(node.step(.received(envelope(heartbeat)), at: now)).isEmpty)
    let reply = RepairReply(entries: [genesis], absent: [])
    _ = node.step(.received(envelope(.repairReply(reply))), at: now)
    let request = Message.repairRequest(RepairRequest(wanted: []))
    #expect(repairRequests(node.step(.received(envelope(request)), at: now)).isEmpty)
  }
}
