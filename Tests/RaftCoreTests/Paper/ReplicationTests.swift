import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§5.3 Log replication")
struct ReplicationTests {
  @Test("proposals are appended, written and replicated in one step")
  func proposed() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.accept(harness.node.log.last, from: n3)
    let effects = try harness.propose("a", "b")
    #expect(effects.appended.map(\.position) == [at(1, 3), at(1, 4)])
    #expect(effects.logWrites.count == 1)
    #expect(effects.appends.map(\.entries.count) == [2, 2])
  }

  @Test("a non-leader rejects proposals")
  func notLeader() throws {
    var harness = SingleNodeHarness()
    let effects = try harness.propose("a")
    #expect(effects.rejectedProposals == [RejectedRequest(ticket: 1, reason: .notLeader)])
    #expect(effects.logWrites.isEmpty)
  }

  @Test("a follower rejects a mismatched append with a hint")
  func rejects() throws {
    var harness = SingleNodeHarness(log: [1, 1, 2])
    try harness.append([], after: at(3, 9), term: 3)
    #expect(harness.effects.appendReplies == [.rejected(previous: at(3, 9), hint: at(2, 4))])
    try harness.append([], after: at(1, 4), term: 3)
    #expect(harness.effects.appendReplies == [.rejected(previous: at(1, 4), hint: at(1, 3))])
  }

  @Test("a follower removes what conflicts and keeps what does not")
  func conflict() throws {
    var harness = SingleNodeHarness(log: [1, 1, 2, 2])
    try harness.append(SingleNodeHarness.entries(3, 4...4), after: at(1, 3), term: 3)
    #expect(harness.node.log.last == at(3, 4))
    #expect(harness.node.log.holds(at(1, 3)))
    #expect(
      harness.effects.logWrites.map(\.change) == [.append(SingleNodeHarness.entries(3, 4...4))])
    #expect(harness.node.log.durable == LogIndex(3))
  }

  @Test("followers of figure 7 all come to the leader's log", arguments: 0..<6)
  func figure7(which: Int) throws {
    let logs: [[UInt64]] = [
      [1, 1, 1, 4, 4, 5, 5, 6, 6],
      [1, 1, 1, 4],
      [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
      [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
      [1, 1, 1, 4, 4, 4, 4],
      [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ]
    let leading: [UInt64] = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
    var leader = SingleNodeHarness(log: leading, hardState: HardState(term: Term(7), vote: nil))
    var follower = SingleNodeHarness(
      log: logs[which], hardState: HardState(term: Term(7), vote: nil))
    try leader.becomeLeader()
    try LeaderFollowerExchange.exchange(&leader, &follower)
    #expect(follower.node.log.last == leader.node.log.last)
    for index in 1...leader.node.log.last.index.number {
      #expect(
        follower.node.log.slot(at: LogIndex(index)) == leader.node.log.slot(at: LogIndex(index)))
    }
  }

  @Test("a whole term that conflicts costs one refusal")
  func hints() throws {
    var leader = SingleNodeHarness(
      log: [1] + Array(repeating: 4, count: 100), hardState: HardState(term: Term(4), vote: nil))
    var follower = SingleNodeHarness(
      log: [1] + Array(repeating: 3, count: 100), hardState: HardState(term: Term(4), vote: nil))
    try leader.becomeLeader()
    let rejections = try LeaderFollowerExchange.exchange(&leader, &follower)
    #expect(follower.node.log.last == leader.node.log.last)
    #expect(rejections <= 2)
  }

  @Test("replication is retried indefinitely over lossy links")
  func retries() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    cluster.network.lossPercent = 60
    for number in 0..<30 { try cluster.propose("x\(number)", at: leader) }
    try cluster.run(for: .seconds(2))
    cluster.network.lossPercent = 0
    try cluster.run(atMost: .seconds(5)) { $0.hasConverged($0.ids) }
  }

  @Test("the commit index reaches idle followers with the next heartbeat")
  func commitPropagates() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    try cluster.propose("x", at: leader)
    try cluster.settle()
    try cluster.run(for: .milliseconds(60))
    #expect(cluster.hasConverged(cluster.ids))
  }

  @Test("a follower that restarts while nothing is written applies all of the log again")
  func restartsIdle() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    try cluster.propose("x", at: leader)
    try cluster.run(for: .seconds(1))
    let follower = try #require(cluster.ids.first { $0 != leader })
    try cluster.crash(follower)
    cluster.start(follower)
    try cluster.run(for: .seconds(1))
    #expect(cluster.leader == leader)
    #expect(cluster.servers[follower]?.applied == cluster.oracle.end)
  }

  @Test(
    "after a failed pre-vote, heartbeats alone update the commit index")
  func failedPreVoteWhileIdle() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    let follower = try #require(cluster.ids.first { $0 != leader })
    try cluster.propose("x", at: leader)
    try cluster.settle()
    cluster.network.cut(leader, follower)
    try cluster.run(for: .milliseconds(700))
    cluster.heal()
    try cluster.run(for: .seconds(1))
    #expect(cluster.servers[follower]?.applied == cluster.oracle.end)
  }

  @Test("a bound on what is not committed refuses more as overload")
  func overload() throws {
    var limits = Limits()
    limits.uncommittedBytes = 100
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    var refused = 0
    for _ in 0..<20 { refused += try harness.propose("x").rejectedProposals.count }
    #expect(refused > 10)
    let last = harness.node.log.last
    try harness.accept(last, from: n2)
    try harness.accept(last, from: n3)
    #expect(try harness.propose("x").rejectedProposals.isEmpty)
  }
}

/// Passes messages directly between a leader and one follower, whose writes complete immediately.
enum LeaderFollowerExchange {
  /// Exchanges messages until none remain, and returns the number of rejected appends.
  @discardableResult
  static func exchange(_ leader: inout SingleNodeHarness, _ follower: inout SingleNodeHarness)
    throws -> Int
  {
    var rejections = 0
    var calls = leader.effects.allMessages.filter { $0.to == n2 }
    for _ in 0..<1000 {
      guard !calls.isEmpty else { return rejections }
      var responses: [Message] = []
      for call in calls {
        let readdressed = Envelope(from: n2, to: n1, term: call.term, message: call.message)
        let effects = try follower.step(.received(readdressed))
        let rest = try follower.completeWrites(effects)
        for reply in (effects.allMessages + rest.allMessages) { responses.append(reply.message) }
      }
      calls = []
      for response in responses {
        if case .appendReply(.rejected) = response { rejections += 1 }
        let effects = try leader.receive(response, from: n2, term: leader.node.term.number)
        calls += effects.allMessages.filter { $0.to == n2 }
      }
    }
    throw TestViolation("they talk for ever")
  }
}
