import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§8 Client interaction: reads")
struct ReadTests {
  @Test("a read is ready once a quorum answers a round that began after it")
  func confirmed() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.step(.read([7]))
    let round = try #require(harness.effects.heartbeats.first?.round)
    try harness.receive(Self.reply(round - 1), term: 1)
    #expect(harness.effects.readsReady.isEmpty)
    try harness.receive(Self.reply(round), term: 1)
    #expect(harness.effects.readsReady == [ConfirmedRead(ticket: 7, index: LogIndex(2))])
  }

  @Test("reads that come while a round is out share the next one")
  func batched() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.step(.read([1]))
    let first = try #require(harness.effects.heartbeats.first?.round)
    try harness.step(.read([2]))
    try harness.step(.read([3]))
    #expect(harness.effects.heartbeats.isEmpty)
    try harness.receive(Self.reply(first), term: 1)
    #expect(harness.effects.readsReady.map(\.ticket) == [1])
    let second = try #require(harness.effects.heartbeats.first?.round)
    try harness.receive(Self.reply(second), term: 1)
    #expect(harness.effects.readsReady.map(\.ticket) == [2, 3])
  }

  @Test("pitfall 16: a read waits for the first commit of the leader's term")
  func ownTermFirst() throws {
    var harness = SingleNodeHarness(log: [1, 1])
    let won = try harness.becomeLeader()
    try harness.step(.read([7]))
    try harness.receive(Self.reply(1), term: harness.node.term.number)
    try harness.wait(.milliseconds(50))
    let round = try #require(harness.effects.heartbeats.first?.round)
    try harness.receive(Self.reply(round), term: harness.node.term.number)
    #expect(harness.effects.readsReady.isEmpty)
    try harness.completeWrites(won)
    try harness.accept(harness.node.log.last, from: n2)
    let next = try #require(harness.effects.heartbeats.first?.round)
    try harness.receive(Self.reply(next), term: harness.node.term.number)
    #expect(harness.effects.readsReady == [ConfirmedRead(ticket: 7, index: LogIndex(4))])
  }

  @Test("pitfall 17: an answer of an earlier round or term proves nothing for a later read")
  func notReused() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.wait(.milliseconds(50))
    let old = try #require(harness.effects.heartbeats.first?.round)
    try harness.step(.read([7]))
    for _ in 0..<3 { try harness.receive(Self.reply(old), term: 1) }
    try harness.receive(Self.reply(old + 1), from: n3, term: 0)
    #expect(harness.effects.readsReady.isEmpty)
  }

  @Test("pitfall 17: the reply to a stale heartbeat does not echo its round")
  func staleRound() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(5), vote: nil))
    try harness.receive(.heartbeat(Heartbeat(round: 100, commit: .zero)), term: 3)
    let rounds = harness.effects.allMessages.compactMap { envelope -> UInt64? in
      if case .heartbeatReply(let reply) = envelope.message { reply.round } else { nil }
    }
    #expect(rounds == [0])
  }

  @Test("pitfall 17: read index request IDs are not reused after a restart")
  func uniqueRequestIDs() throws {
    var requestIDs: [UInt64] = []
    for seed in 0..<20 {
      var node = RaftNode(
        id: n1, settings: .lan,
        recovered: RecoveredRaftState(
          ballot: .blank, incarnation: DiskIncarnation(100), snapshot: nil, base: .origin,
          slots: [.entry(SingleNodeHarness.genesis(3))]), seed: UInt64(seed),
        at: Instant(nanoseconds: 0))
      let heartbeat = Envelope(
        from: n2, to: n1, term: .zero, message: .heartbeat(Heartbeat(round: 1, commit: .zero)))
      let effects = node.step(
        [.received(heartbeat), .read([1])], at: Instant(nanoseconds: 1))
      for case .readIndexRequest(let request) in effects.messages.map(\.message) {
        requestIDs.append(request.ticket)
      }
    }
    #expect(Set(requestIDs).count == 20)
  }

  @Test(
    "pitfall 17: a leader that was paused answers no read it can no longer prove",
    arguments: 0..<20)
  func paused(seed: UInt64) throws {
    var cluster = RaftTestCluster(3, seed: seed)
    let old = try cluster.elect()
    // The followers' replies are in flight when the leader pauses.
    cluster.network.filter = { $0.to == old ? .hold : .deliver }
    try cluster.read(at: old)
    let others = cluster.ids.filter { $0 != old }
    try cluster.run(for: .milliseconds(5))
    for id in others { cluster.network.cut(old, id) }
    let next = try cluster.elect { $0 != old }
    try cluster.propose("newer", at: next)
    try cluster.run(for: .milliseconds(100))
    try cluster.read(at: old)
    cluster.network.filter = { _ in .deliver }
    try cluster.deliverHeld()
    cluster.heal()
    try cluster.run(for: .seconds(2))
    #expect(cluster.requests.reads.isEmpty)
  }

  @Test("pitfall 18: every read is answered or refused, whatever becomes of the leader")
  func alwaysCompletes() throws {
    var cluster = RaftTestCluster(3, learners: 1)
    let leader = try cluster.elect()
    for id in cluster.ids { try cluster.read(at: id) }
    try cluster.run(for: .milliseconds(100))
    #expect(cluster.requests.readsDone == 4)
    // With all nodes isolated, reads on the leader, the followers and the learner all terminate.
    cluster.partition([])
    for id in cluster.ids { try cluster.read(at: id) }
    try cluster.run(for: .seconds(2))
    #expect(cluster.requests.reads.isEmpty)
    #expect(cluster[leader].isLeader == false)
    // Reads also terminate during an election.
    for id in cluster.ids { try cluster.read(at: id) }
    try cluster.run(for: .seconds(2))
    #expect(cluster.requests.reads.isEmpty)
  }

  @Test("pitfall 21: a node that just started serves nothing older than what was acknowledged")
  func afterRestart() throws {
    var cluster = RaftTestCluster(3)
    for _ in 0..<5 {
      let leader = try cluster.elect()
      try cluster.propose("x", at: leader)
      try cluster.run(for: .milliseconds(100))
      for id in cluster.ids { try cluster.crash(id) }
      for id in cluster.ids { cluster.start(id) }
      for id in cluster.ids { try cluster.read(at: id) }
      try cluster.elect()
      for id in cluster.ids { try cluster.read(at: id) }
      try cluster.run(for: .seconds(1))
    }
    #expect(cluster.requests.reads.isEmpty)
    #expect(cluster.requests.readsDone >= 15)
  }

  @Test("a follower read takes one request and does not wait for the heartbeat timer")
  func follower() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    try cluster.propose("x", at: leader)
    try cluster.settle()
    let follower = try #require(cluster.ids.first { $0 != leader })
    let requestID = try cluster.read(at: follower)
    try cluster.settle()
    #expect(cluster.requests.ready[requestID] == cluster.oracle.end)
    #expect(cluster.servers[follower]?.applied == cluster.oracle.end)
  }

  @Test("a lease counts from when its round was sent (pitfall 19)")
  func sendTime() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.wait(.milliseconds(50))
    let sent = harness.now
    let round = try #require(harness.effects.heartbeats.first?.round)
    harness.now = harness.now + .milliseconds(40)
    try harness.receive(Self.reply(round), term: 1)
    guard case .leader(let leadership) = harness.node.role else { throw TestViolation("no leader") }
    #expect(leadership.rounds.confirmedSentAt == sent)
  }

  @Test("more reads than the bound are refused as overload")
  func overload() throws {
    var limits = Limits()
    limits.pendingReads = 3
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    try harness.step(.read([1, 2, 3, 4, 5]))
    #expect(harness.effects.rejectedReads.map(\.ticket) == [4, 5])
    #expect(harness.effects.rejectedReads.allSatisfy { $0.reason == .overloaded })
  }

  private static func reply(_ round: UInt64) -> Message {
    .heartbeatReply(HeartbeatReply(round: round, mark: nil, applied: .zero))
  }

  @Test("a read index commits what the follower has verified, and nothing of an older leader")
  func readIndexCommits() throws {
    var harness = SingleNodeHarness(log: [1, 1, 1], hardState: HardState(term: Term(2), vote: nil))
    try harness.append([], after: at(1, 3), term: 2)
    for case .readIndexRequest(let request) in try harness.step(.read([1])).messages.map(\.message)
    {
      let reply = ReadIndexReply(ticket: request.ticket, index: LogIndex(4))
      try harness.receive(.readIndexReply(reply), term: 2)
    }
    #expect(harness.node.commit == LogIndex(3))
  }
}
