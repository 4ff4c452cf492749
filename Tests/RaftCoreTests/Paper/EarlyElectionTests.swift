import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Elections after a broken connection (deviation from §5.2)")
struct EarlyElectionTests {
  private let request = VoteRequest(candidacy: Term(2), lastLog: at(9, 9), isTransfer: false)

  /// A follower that has just received a term 1 heartbeat from n2.
  private func follower() throws -> SingleNodeHarness {
    var harness = SingleNodeHarness()
    try harness.follow()
    return harness
  }

  @Test("a follower that loses its leader connection requests and grants pre-votes")
  func leaderConnectionLost() throws {
    var harness = try follower()
    try harness.receive(.preVoteRequest(request), from: n3, term: 1)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [false])
    try harness.step(.connectionLost(n2))
    #expect(harness.effects.preVoteRequests.count == 2, "the first in rank asks at once")
    try harness.receive(.preVoteRequest(request), from: n3, term: 1)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [true])
    try harness.receive(.voteRequest(request), from: n3, term: 2)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
  }

  @Test("a restarted node does not campaign while a promise from before the restart may hold")
  func afterRestart() throws {
    var harness = SingleNodeHarness()
    let promiseEnds = harness.now
    harness.now = promiseEnds - .milliseconds(100)
    try harness.follow()
    try harness.step(.connectionLost(n2))
    #expect(harness.effects.allMessages.isEmpty)
    harness.now = promiseEnds - .nanoseconds(1)
    try harness.step(.timePassed)
    #expect(harness.effects.allMessages.isEmpty)
    harness.now = promiseEnds
    try harness.step(.timePassed)
    #expect(harness.effects.preVoteRequests.count == 2, "still earlier than the election timeout")
  }

  @Test("losing the connection to a non-leader has no effect")
  func otherPeer() throws {
    var harness = try follower()
    try harness.step(.connectionLost(n3))
    #expect(harness.effects.allMessages.isEmpty)
    try harness.receive(.preVoteRequest(request), from: n3, term: 1)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [false])
  }

  @Test("a new heartbeat restores the leader, and vote requests are ignored again")
  func leaderReturns() throws {
    var harness = try follower()
    try harness.step(.connectionLost(n2))
    try harness.receive(.heartbeat(Heartbeat(round: 2, commit: .zero)), term: 1)
    #expect(harness.node.leader == n2)
    try harness.receive(.voteRequest(request), from: n3, term: 2)
    #expect(harness.effects.allMessages.isEmpty)
  }

  @Test("a rejected early pre-vote is retried within milliseconds and keeps its grants")
  func repeats() throws {
    var harness = SingleNodeHarness(voters: 5)
    try harness.follow()
    try harness.step(.connectionLost(n2))
    try harness.receive(vote(false), from: n3, term: 1)
    try harness.receive(vote(false), from: n4, term: 1)
    try harness.receive(vote(false), from: NodeID(5), term: 1)
    try harness.receive(vote(true), from: n3, term: 1)
    harness.now = harness.now + .milliseconds(4)
    try harness.step(.timePassed)
    #expect(harness.effects.preVoteRequests.isEmpty)
    harness.now = harness.now + .milliseconds(1)
    try harness.step(.timePassed)
    #expect(harness.effects.preVoteRequests.count == 4)
    try harness.receive(vote(true), from: n4, term: 1)
    #expect(harness.node.term == Term(2), "n1, n3 and n4 are three of five")
  }

  private func vote(_ granted: Bool) -> Message {
    .preVoteReply(VoteReply(candidacy: Term(2), granted: granted, leaderSilence: .zero))
  }

  @Test("one broken connection does not change the leader")
  func oneConnection() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    let term = cluster[leader].term
    for follower in cluster.ids where follower != leader {
      try cluster.step(follower, .connectionLost(leader))
      try cluster.run(for: .milliseconds(400))
      #expect(cluster.leader == leader && cluster[leader].term == term)
    }
  }

  @Test("when a leader's process dies, the next one leads long before an election timeout")
  func crash() throws {
    for (voters, seed) in [(3, 1), (3, 2), (5, 3), (5, 4), (7, 5)] as [(Int, UInt64)] {
      var cluster = RaftTestCluster(voters, seed: seed)
      let old = try cluster.elect()
      try cluster.run(for: .milliseconds(70))
      try cluster.crash(old)
      for id in cluster.ids where id != old { try cluster.step(id, .connectionLost(old)) }
      try cluster.elect(atMost: .milliseconds(60)) { $0 != old }
    }
  }

  @Test("a new leader records its voters' last contact with the previous leader")
  func lastLeaderContact() throws {
    var harness = SingleNodeHarness()
    harness.now = harness.now + .seconds(2)
    let start = harness.now
    try harness.follow()
    try harness.step(.connectionLost(n2))
    harness.now = start + .milliseconds(20)
    try harness.receive(vote(true), from: n3, term: 1)
    try harness.step(.ballotDurable(harness.node.ballot))
    let silence = TimeSpan.milliseconds(5)
    let reply = VoteReply(candidacy: Term(2), granted: true, leaderSilence: silence)
    try harness.receive(.voteReply(reply), from: n3, term: 2)
    guard case .leader(let leadership) = harness.node.role else {
      Issue.record("two of three voted")
      return
    }
    #expect(leadership.lastLeaderContact == start + .milliseconds(20) - silence.shortened)
    #expect(
      leadership.lastLeaderContact > start + .milliseconds(15), "clocks may differ: never too early"
    )
  }
}

@Suite("§6.4.1 Lease start time")
struct LeaseTests {
  @Test("pitfall 19: the instant at which the round was sent, not when it was answered")
  func sendTime() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    try cluster.run(for: .milliseconds(500))
    for _ in 0..<200 {
      try cluster.run(for: .milliseconds(3))
      guard let from = cluster[leader].leaseFrom,
        case .leader(let leadership) = cluster[leader].role
      else {
        Issue.record("a leader whose quorum answers has a lease")
        return
      }
      #expect(from == leadership.rounds.confirmedSentAt && from <= cluster.now)
    }
  }

  @Test("a quorum that falls silent renews nothing")
  func silence() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    try cluster.run(for: .milliseconds(500))
    cluster.partition([[leader], cluster.ids.filter { $0 != leader }])
    let cut = cluster.now
    try cluster.run(for: .milliseconds(200))
    let from = try #require(cluster[leader].leaseFrom)
    #expect(from <= cut)
  }

  @Test("only a leader that has committed in its term has a lease")
  func followers() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    for id in cluster.ids where id != leader { #expect(cluster[id].leaseFrom == nil) }
    var harness = SingleNodeHarness()
    try harness.becomeLeader()
    #expect(harness.node.isLeader && harness.node.leaseFrom == nil)
  }

  @Test("pitfall 20: a transfer commits the end of the lease before TimeoutNow")
  func transferEndsLease() throws {
    var cluster = RaftTestCluster(3)
    let old = try cluster.elect()
    let term = cluster[old].term
    _ = cluster.servers.update(old) { $0.core?.releaseNotice = [7] }
    let target = try #require(cluster.ids.first { $0 != old })
    try cluster.step(old, .transfer(to: target))
    #expect(cluster[old].leaseFrom == nil)
    try cluster.elect { $0 == target }
    #expect(cluster[target].term == term.next)
    let log = cluster[target].log
    let written = log.entries(from: log.base.index.next, through: log.last.index, limit: .max)
    #expect(written.contains { $0.payload == .address([7]) && $0.term == term })
  }
}
