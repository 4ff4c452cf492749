import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: repairing corrupt slots without a leader")
struct LogRepairTests {
  /// A node whose log slots at the `faulty` indexes are corrupt.
  private static func corruptNode(
    hardState: UInt64 = 1, log: [UInt64] = [1, 1], faulty: [UInt64] = [3], voters: Int = 3
  ) throws -> SingleNodeHarness {
    var harness = SingleNodeHarness(
      voters: voters, log: log, hardState: HardState(term: Term(hardState), vote: nil),
      faulty: faulty)
    try harness.advanceToDeadline()
    return harness
  }

  private static func denial(_ positions: LogPosition...) -> Message {
    .repairReply(RepairReply(entries: [], absent: positions))
  }

  @Test("pitfall 67: a corrupt slot is requested from every member, with retries")
  func requestsRepair() throws {
    var harness = try Self.corruptNode()
    #expect(harness.effects.repairRequests.map(\.wanted) == [[at(1, 3)], [at(1, 3)]])
    try harness.advanceToDeadline()
    #expect(harness.effects.repairRequests.count == 2)
  }

  @Test("pitfall 67: any peer can supply the entry, and the node campaigns again")
  func filled() throws {
    var harness = try Self.corruptNode()
    let issued = try harness.receive(
      .repairReply(RepairReply(entries: SingleNodeHarness.entries(1, 3...3), absent: [])), term: 1)
    #expect(issued.logWrites.map(\.change) == [.fill(SingleNodeHarness.entries(1, 3...3))])
    try harness.completeWrites(issued)
    #expect(harness.node.log.durable == LogIndex(3))
    try harness.advanceToDeadline()
    #expect(harness.effects.preVoteRequests.count == 2)
  }

  @Test("pitfall 67: an entry of another term fills nothing")
  func otherEntry() throws {
    var harness = try Self.corruptNode()
    try harness.receive(
      .repairReply(RepairReply(entries: SingleNodeHarness.entries(2, 3...3), absent: [])), term: 2)
    #expect(harness.node.log.faulty == [LogIndex(3)])
  }

  @Test("pitfall 67: an entry that a majority of other nodes never held is discarded")
  func discardsUncommitted() throws {
    var harness = try Self.corruptNode()
    try harness.receive(Self.denial(at(1, 3)), from: n2, term: 2)
    #expect(harness.node.log.last == at(1, 3))
    try harness.receive(Self.denial(at(1, 3)), from: n2, term: 2)
    #expect(harness.node.log.last == at(1, 3))
    try harness.receive(Self.denial(at(1, 3)), from: n3, term: 2)
    #expect(harness.node.log.last == at(1, 2))
    try harness.advanceToDeadline()
    #expect(harness.effects.preVoteRequests.count == 2)
  }

  @Test("pitfall 67: a learner's denial counts for nothing")
  func learnersDenial() throws {
    var harness = try Self.corruptNode()
    try harness.receive(Self.denial(at(1, 3)), from: n4, term: 2)
    try harness.receive(Self.denial(at(1, 3)), from: n2, term: 2)
    #expect(harness.node.log.last == at(1, 3))
  }

  // The node may have acknowledged the entry to a leader of any term up to its own. That leader
  // could still replicate it to a peer in such a term, so the peer's report that the entry is
  // absent proves nothing.
  @Test("pitfall 67: a denial of a term in which the node may have acknowledged voids nothing")
  func earlyDenial() throws {
    var harness = try Self.corruptNode(hardState: 4)
    try harness.receive(Self.denial(at(1, 3)), from: n2, term: 3)
    try harness.receive(Self.denial(at(1, 3)), from: n3, term: 4)
    #expect(harness.node.log.last == at(1, 3))
    try harness.receive(Self.denial(at(1, 3)), from: n2, term: 5)
    try harness.receive(Self.denial(at(1, 3)), from: n3, term: 5)
    #expect(harness.node.log.last == at(1, 2))
  }

  @Test("pitfall 67: a node persists a higher term before reporting an entry absent")
  func denialRaisesTerm() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(2), vote: nil))
    try harness.receive(.repairRequest(RepairRequest(wanted: [at(1, 3)])), term: 7)
    #expect(harness.node.term == Term(8))
    #expect(harness.effects.messages.isEmpty)
    #expect(harness.effects.afterBallot.map(\.term) == [Term(8)])
  }

  // Reporting an entry absent covers only earlier terms, in which any acknowledgement was made.
  @Test("pitfall 67: a denial may leave after the next leader has brought what it denies")
  func deniedThenReplicated() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(2), vote: nil))
    let denied = try harness.receive(.repairRequest(RepairRequest(wanted: [at(1, 3)])), term: 7)
    #expect(denied.repairReplies.map(\.absent) == [[at(1, 3)]])
    try harness.append(SingleNodeHarness.entries(1, 2...3), after: at(0, 1), from: n3, term: 8)
    #expect(harness.node.log.holds(at(1, 3)))
    #expect(denied.afterBallot.map(\.term) == [Term(8)])
  }

  @Test("pitfall 67: nobody denies while a leader is at work, or just after its start")
  func silentDenier() throws {
    var harness = SingleNodeHarness()
    try harness.append([], after: at(0, 1), term: 1)
    try harness.receive(.repairRequest(RepairRequest(wanted: [at(1, 3)])), from: n3, term: 1)
    #expect(harness.effects.allMessages.isEmpty)
    var restarted = SingleNodeHarness()
    restarted.now = Instant(nanoseconds: 1_000_000_000)
    try restarted.receive(.repairRequest(RepairRequest(wanted: [at(1, 3)])), from: n3, term: 1)
    #expect(restarted.effects.allMessages.isEmpty)
  }

  // After a corrupt configuration entry, the voters are unknown. Removed servers would report
  // entries as absent that were committed without them.
  @Test("pitfall 67: nothing is discarded after a slot that may hold a configuration")
  func afterCorruptConfiguration() throws {
    var harness = try Self.corruptNode(log: [1, 1, 1], faulty: [3, 4])
    try harness.receive(Self.denial(at(1, 4)), from: n2, term: 2)
    try harness.receive(Self.denial(at(1, 4)), from: n3, term: 2)
    #expect(harness.node.log.last == at(1, 4))
    try harness.receive(Self.denial(at(1, 3), at(1, 4)), from: n2, term: 2)
    try harness.receive(Self.denial(at(1, 3), at(1, 4)), from: n3, term: 2)
    #expect(harness.node.log.last == at(1, 2))
  }

  @Test("pitfall 67: corruption staggered across all nodes is repaired without loss")
  func staggeredCorruption() throws {
    for seed in UInt64(0)..<5 {
      var cluster = RaftTestCluster(3, seed: seed)
      let leader = try cluster.elect()
      for number in 0..<60 { try cluster.propose("x\(number)", at: leader) }
      try cluster.run(for: .milliseconds(200))
      let end = cluster.oracle.end
      for id in cluster.ids { try cluster.crash(id) }
      for index in 2...end.number where index != end.number {
        for id in cluster.ids where id.number % 3 != index % 3 {
          cluster.servers[id]?.disk.corrupt(LogIndex(index))
        }
      }
      for id in cluster.ids { cluster.start(id) }
      try cluster.elect(atMost: .seconds(20))
      try cluster.run(atMost: .seconds(20)) { $0.hasConverged($0.ids) }
      #expect(cluster.oracle.end > end)
    }
  }

  @Test("pitfall 67: a tail that nobody else ever had is void, and the cluster elects again")
  func ownTail() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    cluster.partition([])
    try cluster.propose("never", at: leader)
    try cluster.run(for: .milliseconds(50))
    try cluster.crash(leader)
    let last = try #require(cluster.servers[leader]?.disk.last)
    cluster.servers[leader]?.disk.corrupt(last.index)
    cluster.start(leader)
    let other = try #require(cluster.ids.first { $0 != leader })
    try cluster.crash(other)
    cluster.heal()
    try cluster.run(for: .seconds(3))
    #expect(cluster.leader == nil)
    cluster.start(other)
    try cluster.elect(atMost: .seconds(20))
    try cluster.run(atMost: .seconds(10)) { $0.hasConverged($0.ids) }
  }
}
