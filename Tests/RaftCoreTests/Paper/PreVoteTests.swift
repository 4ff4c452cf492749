import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§9.6 PreVote")
struct PreVoteTests {
  @Test("a pre-vote changes no term")
  func keepsTerm() throws {
    var harness = SingleNodeHarness()
    let request = VoteRequest(candidacy: Term(9), lastLog: at(8, 9), isTransfer: false)
    try harness.receive(.preVoteRequest(request), term: 8)
    #expect(harness.node.term == .zero)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [true])
    #expect(harness.effects.ballot == nil)
  }

  @Test("a node that was cut off for long comes back without disturbing the leader")
  func comesBack() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    let term = cluster[leader].term
    let lost = try #require(cluster.ids.first { $0 != leader })
    cluster.partition([cluster.ids.filter { $0 != lost }])
    try cluster.run(for: .seconds(20))
    cluster.heal()
    try cluster.run(for: .seconds(1))
    #expect(cluster.leader == leader)
    #expect(cluster.ids.allSatisfy { cluster[$0].term == term })
  }

  @Test("a node with a live leader denies pre-votes and ignores vote requests (§4.2.3)")
  func sticky() throws {
    var harness = SingleNodeHarness()
    try harness.follow()
    let request = VoteRequest(candidacy: Term(2), lastLog: at(9, 9), isTransfer: false)
    harness.now = harness.now + .milliseconds(299)
    try harness.receive(.preVoteRequest(request), from: n3, term: 1)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [false])
    try harness.receive(.voteRequest(request), from: n3, term: 2)
    #expect(harness.effects.allMessages.isEmpty)
    #expect(harness.node.term == Term(1))
    harness.now = harness.now + .milliseconds(1)
    try harness.receive(.voteRequest(request), from: n3, term: 2)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
  }

  @Test("a removed server that knows nothing of it moves no term (pitfall 28)")
  func removed() throws {
    var cluster = RaftTestCluster(4)
    let leader = try cluster.elect { $0 != n4 }
    try cluster.propose(MembershipTests.simple([1, 2, 3]), at: leader)
    try cluster.run(for: .milliseconds(100))
    let term = cluster[leader].term
    try cluster.run(for: .seconds(60))
    #expect(cluster[leader].term == term)
    #expect(cluster[leader].isLeader)
  }

  @Test("pitfall 10: replies to an earlier pre-vote or election are not counted")
  func overlapping() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(3), vote: nil))
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(3))), term: 3)
    #expect(harness.node.term == Term(3))
    try harness.receive(.preVoteReply(.granting(Term(4))), term: 3)
    let hardState = try #require(harness.effects.ballot)
    try harness.step(.ballotDurable(hardState))
    // A late pre-vote reply does not count as a vote.
    try harness.receive(.preVoteReply(.granting(Term(4))), from: n3, term: 4)
    try harness.receive(.voteReply(.granting(Term(3))), from: n3, term: 4)
    #expect(!harness.node.isLeader)
    try harness.receive(.voteReply(.granting(Term(4))), from: n3, term: 4)
    #expect(harness.node.isLeader)
    // Late pre-vote replies do not affect a leader or a follower.
    try harness.receive(.preVoteReply(.granting(Term(5))), from: n2, term: 4)
    #expect(harness.node.isLeader)
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), from: n3, term: 5)
    try harness.receive(.preVoteReply(.granting(Term(6))), from: n2, term: 5)
    #expect(harness.node.leader == n3)
  }

  @Test("a voter of an earlier term says yes, and takes the term with the vote")
  func lowerTermVoter() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(6), vote: nil))
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(7))), term: 5)
    #expect(harness.node.term == Term(7))
    #expect(harness.effects.voteRequests.count == 2)
  }
}

@Suite("§6.2 CheckQuorum")
struct CheckQuorumTests {
  @Test("a leader without a quorum steps down and rejects pending reads")
  func stepsDown() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    cluster.partition([])
    let read = try cluster.read(at: leader)
    try cluster.run(for: .milliseconds(700))
    #expect(!cluster[leader].isLeader)
    #expect(cluster.requests.rejected[read] == .notLeader)
  }

  @Test("a resumed leader checks its quorum before a read starts a new round")
  func resumedLeader() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    let issued = try harness.step(.read([7]))
    let round = try #require(issued.heartbeats.last?.round)
    harness.now = harness.now + .seconds(2)
    let late = HeartbeatReply(round: round, mark: nil, applied: .zero)
    let effects = harness.node.step(
      [
        .read([8]),
        .received(Envelope(from: n2, to: n1, term: Term(1), message: .heartbeatReply(late))),
      ], at: harness.now)
    #expect(effects.relinquish)
    #expect(!harness.node.isLeader)
  }

  @Test("a leader with a bare quorum stays")
  func stays() throws {
    var cluster = RaftTestCluster(5)
    let leader = try cluster.elect()
    let term = cluster[leader].term
    for id in cluster.ids.filter({ $0 != leader }).prefix(2) { try cluster.crash(id) }
    try cluster.run(for: .seconds(10))
    #expect(cluster[leader].isLeader)
    #expect(cluster[leader].term == term)
  }

  @Test("a follower slower than a heartbeat still counts as heard")
  func slowLink() throws {
    var cluster = RaftTestCluster(3)
    cluster.network.minDelay = .milliseconds(60)
    cluster.network.maxDelay = .milliseconds(60)
    let leader = try cluster.elect()
    let term = cluster[leader].term
    try cluster.run(for: .seconds(5))
    guard case .leader(let leadership) = cluster[leader].role else { throw TestViolation("none") }
    for progress in leadership.progress.values {
      let contact = try #require(progress.contact)
      #expect(cluster.now.since(contact) < .milliseconds(300))
    }
    #expect(cluster[leader].term == term)
  }
}
