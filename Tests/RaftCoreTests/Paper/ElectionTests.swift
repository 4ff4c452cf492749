import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§5.2 Leader election")
struct ElectionTests {
  @Test("a follower sends pre-vote requests after its election timeout")
  func startsPreVote() throws {
    var harness = SingleNodeHarness()
    try harness.advanceToDeadline()
    #expect(harness.effects.preVoteRequests.map(\.candidacy) == [Term(1), Term(1)])
    #expect(harness.node.term == .zero)
  }

  @Test("a follower that receives heartbeats does not campaign")
  func heartbeatsPreventElection() throws {
    var harness = SingleNodeHarness()
    for _ in 0..<50 {
      try harness.wait(.milliseconds(200))
      try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 1)
      #expect(harness.node.leader == n2)
    }
  }

  @Test("a majority elects a leader, which sends heartbeats immediately")
  func majority() throws {
    var harness = SingleNodeHarness(voters: 5)
    let won = try harness.becomeLeader()
    #expect(Set(won.heartbeats.map(\.round)) == [1])
    #expect(won.heartbeats.count == 4)
    #expect(won.appends.count == 4)
  }

  @Test("a minority does not elect")
  func minority() throws {
    var harness = SingleNodeHarness(voters: 5)
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(1))), from: n2, term: 0)
    #expect(harness.node.term == .zero)
    try harness.receive(.preVoteReply(.granting(Term(1))), from: n2, term: 0)
    #expect(harness.node.term == .zero)
    try harness.receive(.preVoteReply(.granting(Term(1))), from: n3, term: 0)
    #expect(harness.node.term == Term(1))
    let hardState = harness.node.ballot
    try harness.step(.ballotDurable(hardState))
    try harness.receive(.voteReply(.granting(Term(1))), from: n2, term: 1)
    #expect(!harness.node.isLeader)
  }

  @Test("the own vote counts only once it is durable")
  func ownVote() throws {
    var harness = SingleNodeHarness()
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(1))), from: n2, term: 0)
    let hardState = try #require(harness.effects.ballot)
    try harness.receive(.voteReply(.granting(Term(1))), from: n2, term: 1)
    #expect(!harness.node.isLeader)
    try harness.step(.ballotDurable(hardState))
    #expect(harness.node.isLeader)
  }

  @Test("a node votes for one candidate a term, as often as that one asks")
  func oneVote() throws {
    var harness = SingleNodeHarness()
    let request = VoteRequest(candidacy: Term(1), lastLog: at(0, 1), isTransfer: false)
    try harness.receive(.voteRequest(request), from: n2, term: 1)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
    try harness.receive(.voteRequest(request), from: n3, term: 1)
    #expect(harness.effects.voteReplies.map(\.granted) == [false])
    try harness.receive(.voteRequest(request), from: n2, term: 1)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
  }

  @Test("a late refusal does not take back a vote that was given")
  func lateRejection() throws {
    var harness = SingleNodeHarness()
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(1))), from: n2, term: 0)
    let hardState = try #require(harness.effects.ballot)
    try harness.receive(.voteReply(.granting(Term(1))), from: n2, term: 1)
    try harness.receive(.voteReply(.denying(Term(1))), from: n2, term: 1)
    try harness.step(.ballotDurable(hardState))
    #expect(harness.node.isLeader)
  }

  @Test("a pre-candidate still votes for another node in its term")
  func preCandidateVotes() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(4), vote: nil))
    try harness.advanceToDeadline()
    let request = VoteRequest(candidacy: Term(4), lastLog: at(0, 1), isTransfer: false)
    try harness.receive(.voteRequest(request), from: n3, term: 4)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
    #expect(harness.node.ballot.vote == n3)
  }

  @Test("timeouts differ from node to node and from time to time")
  func jitter() throws {
    let deadlines = (0..<100).map { seed in
      RaftTestCluster(3, seed: seed).servers.values.compactMap { $0.core?.nextDeadline }
    }
    #expect(Set(deadlines.flatMap { $0 }).count == 300)
  }

  @Test("split votes are resolved", arguments: 0..<50)
  func splitVotes(seed: UInt64) throws {
    var cluster = RaftTestCluster(4, seed: seed)
    cluster.network.maxDelay = .milliseconds(20)
    try cluster.elect(atMost: .seconds(6))
  }

  @Test("one node alone elects itself once its own vote is on disk")
  func singleNode() throws {
    var cluster = RaftTestCluster(1)
    #expect(try cluster.elect() == n1)
  }
}
