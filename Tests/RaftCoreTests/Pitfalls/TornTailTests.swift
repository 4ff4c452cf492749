import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: a write that is torn on a majority")
struct TornTailTests {
  private static let request = Message.repairRequest(RepairRequest(wanted: [at(1, 3)]))
  private static let denial = Message.repairReply(RepairReply(entries: [], absent: [at(1, 3)]))

  /// A node whose entry 3 is corrupt, after its first repair requests.
  private func node(voters: Int, lastWrite: UInt64? = 3) throws -> SingleNodeHarness {
    var harness = SingleNodeHarness(
      voters: voters, log: [1, 1], hardState: HardState(term: Term(1), vote: nil), faulty: [3],
      possiblyTornFrom: lastWrite)
    try harness.advanceToDeadline()
    return harness
  }

  @Test("it is discarded if every other voter denies it or has it torn too", arguments: 1...3)
  func discarded(voters: Int) throws {
    var harness = try node(voters: voters)
    if voters > 1 { try harness.receive(Self.denial, from: n2, term: 2) }
    if voters > 2 { try harness.receive(Self.request, from: n3, term: 1) }
    #expect(harness.node.log.last == at(1, 3))
    try harness.advanceToDeadline()
    #expect(harness.node.log.last == at(1, 2))
    #expect(
      harness.effects.discarded == [
        DiscardedEntries(first: at(1, 3), last: at(1, 3), reason: .torn)
      ])
  }

  @Test("it is kept while one voter is silent, because that voter may have it intact")
  func silentVoter() throws {
    var harness = try node(voters: 5)
    for peer in [n2, n3, n4] { try harness.receive(Self.request, from: peer, term: 1) }
    try harness.advanceToDeadline()
    #expect(harness.node.log.last == at(1, 3))
  }

  @Test("a sole voter waits for its learner, which the entry may have promoted")
  func soleVoter() throws {
    let membership = Membership(
      members: SortedMap([(n1, RaftTestCluster.member(1)), (n2, RaftTestCluster.member(2))]),
      voters: [n1])
    let genesis = Entry(
      position: at(0, 1), logTime: .zero, payload: .genesis(ClusterID(7, epoch: 1), membership))
    var recovered = RecoveredRaftState(
      ballot: HardState(term: Term(1), vote: nil), incarnation: DiskIncarnation(100), snapshot: nil,
      base: .origin,
      slots: [.entry(genesis), .entry(SingleNodeHarness.entry(1, 2)), .faulty(at(1, 3))])
    recovered.possiblyTornFrom = LogIndex(3)
    var harness = SingleNodeHarness()
    harness.node = RaftNode(id: n1, settings: .lan, recovered: recovered, seed: 1, at: harness.now)
    for _ in 0..<3 { try harness.advanceToDeadline() }
    #expect(harness.node.log.last == at(1, 3))
    try harness.receive(Self.denial, from: n2, term: 2)
    try harness.advanceToDeadline()
    #expect(harness.node.log.last == at(1, 2))
  }

  @Test("a voter that the same write removes takes part in the repair", arguments: [n1, n3])
  func removalInLastWrite(removed: NodeID) throws {
    func membership(_ voters: [NodeID]) -> Membership {
      let members = voters.map { ($0, RaftTestCluster.member($0.number)) }
      return Membership(members: SortedMap(members), voters: voters)
    }
    let genesis = Entry(
      position: at(0, 1), logTime: .zero,
      payload: .genesis(ClusterID(7, epoch: 1), membership([n1, n2, n3])))
    let removal = Entry(
      position: at(1, 4), logTime: .zero,
      payload: .membership(membership([n1, n2, n3].filter { $0 != removed })))
    var recovered = RecoveredRaftState(
      ballot: HardState(term: Term(1), vote: nil), incarnation: DiskIncarnation(100), snapshot: nil,
      base: .origin,
      slots: [
        .entry(genesis), .entry(SingleNodeHarness.entry(1, 2)), .faulty(at(1, 3)), .entry(removal),
      ])
    recovered.possiblyTornFrom = LogIndex(3)
    var harness = SingleNodeHarness()
    harness.node = RaftNode(id: n1, settings: .lan, recovered: recovered, seed: 1, at: harness.now)
    try #require(harness.node.nextDeadline != .distantFuture)
    try harness.advanceToDeadline()
    let recipients = harness.effects.messages.filter { $0.message == Self.request }.map(\.to)
    #expect(recipients.sorted() == [n2, n3])
    for peer in recipients { try harness.receive(Self.request, from: peer, term: 1) }
    try harness.advanceToDeadline()
    #expect(harness.node.log.last == at(1, 2))
  }

  @Test("a peer's request counts for one round, because the peer may be repaired afterwards")
  func staleRequest() throws {
    var harness = try node(voters: 3)
    for peer in [n2, n3] {
      try harness.receive(Self.request, from: peer, term: 1)
      try harness.advanceToDeadline()
    }
    #expect(harness.node.log.last == at(1, 3))
  }

  @Test("an entry that is known to have been synced is kept", arguments: [nil, 4] as [UInt64?])
  func corruption(lastWrite: UInt64?) throws {
    var harness = try node(voters: 3, lastWrite: lastWrite)
    for peer in [n2, n3] { try harness.receive(Self.request, from: peer, term: 1) }
    try harness.advanceToDeadline()
    #expect(harness.node.log.last == at(1, 3))
  }
}
