import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§5.1 Terms")
struct TermsTests {
  @Test("a message of a later term makes anybody a follower in it")
  func laterTerm() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), from: n3, term: 9)
    #expect(harness.node.term == Term(9))
    #expect(harness.node.leader == n3)
    #expect(harness.effects.relinquish)
  }

  @Test("a message of an earlier term changes nothing, and tells its sender the term")
  func earlierTerm() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(5), vote: nil))
    let before = harness.node.log
    try harness.append(SingleNodeHarness.entries(4, 2...3), after: at(0, 1), term: 4)
    #expect(harness.node.log == before)
    #expect(harness.effects.logWrites.isEmpty)
    #expect(harness.effects.messages.map(\.term) == [Term(5)])
    #expect(harness.effects.acknowledged.isEmpty)
  }

  @Test("a term only ever grows, and outlives a crash")
  func grows() throws {
    var cluster = RaftTestCluster(3)
    var highest = Term.zero
    for _ in 0..<5 {
      let leader = try cluster.elect()
      #expect(cluster[leader].term > highest)
      highest = cluster[leader].term
      try cluster.crash(leader)
      let floor = highest
      try cluster.run(atMost: .seconds(10)) { cluster in
        cluster.leader.map { cluster[$0].term > floor } ?? false
      }
      cluster.start(leader)
      #expect(cluster[leader].term == highest)
    }
  }

  @Test("a log with a higher term than the hard state raises the term before any send")
  func hardStateBehindLog() throws {
    var harness = SingleNodeHarness(log: [3], hardState: HardState(term: Term(2), vote: n2))
    #expect(harness.node.ballot == HardState(term: Term(3), vote: nil))
    let request = VoteRequest(candidacy: Term(3), lastLog: at(3, 9), isTransfer: true)
    try harness.receive(.voteRequest(request), from: n3, term: 3)
    #expect(harness.effects.ballot == HardState(term: Term(3), vote: n3))
    #expect(harness.effects.messages.isEmpty)
    #expect(harness.effects.afterBallot.count == 1)
  }

  @Test("messages wait until their term is durable")
  func waitsForHardState() throws {
    var harness = SingleNodeHarness()
    try harness.append(SingleNodeHarness.entries(1, 2...2), after: at(0, 1), term: 1)
    let issued = harness.effects
    #expect(issued.ballot == HardState(term: Term(1), vote: nil))
    try harness.step(.logDurable(issued.logWrites[0].completion))
    #expect(harness.effects.messages.isEmpty)
    #expect(harness.effects.afterBallot.count == 1)
    try harness.step(.ballotDurable(HardState(term: Term(1), vote: nil)))
    try harness.append([], after: at(1, 2), term: 1)
    #expect(harness.effects.messages.count == 1)
    #expect(harness.effects.afterBallot.isEmpty)
  }
}
