import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§6.4.1 Lease reads")
struct LeaseReadTests {
  private static let settings = Settings.lan.with(leaseReads: true)

  private static func heartbeatReply(
    _ round: UInt64, votePromise: TimeSpan = settings.minElectionTimeout
  ) -> Message {
    .heartbeatReply(
      HeartbeatReply(round: round, mark: nil, applied: .zero, stickiness: votePromise))
  }

  /// A leader that has committed in its term, and the round it has just sent.
  private func leader(
    _ voters: Int = 3, _ settings: Settings = settings
  ) throws -> (SingleNodeHarness, round: UInt64) {
    var harness = SingleNodeHarness(voters: voters, settings: settings)
    try harness.becomeLeaderAndCommit()
    if voters > 3 { try harness.accept(harness.node.log.last, from: n3) }
    try harness.wait(.milliseconds(50))
    return (harness, try #require(harness.effects.heartbeats.first?.round))
  }

  @Test("with a quorum's vote promises, a read is served without a heartbeat round")
  func servedLocally() throws {
    var (harness, round) = try leader()
    try harness.receive(Self.heartbeatReply(round), term: 1)
    try harness.step(.readByLease([7, 8]))
    #expect(harness.effects.readsReady.map(\.ticket) == [7, 8])
    #expect(harness.effects.readsReady.first?.index == harness.node.commit)
    #expect(harness.effects.leaseReads == 2)
    #expect(harness.effects.heartbeats.isEmpty)
  }

  @Test("with lease reads disabled, a read waits for a heartbeat round")
  func disabled() throws {
    var (harness, round) = try leader(3, .lan)
    try harness.receive(Self.heartbeatReply(round), term: 1)
    try harness.step(.readByLease([7]))
    #expect(harness.effects.readsReady.isEmpty)
    let next = try #require(harness.effects.heartbeats.first?.round)
    try harness.receive(Self.heartbeatReply(next), term: 1)
    #expect(harness.effects.readsReady.map(\.ticket) == [7])
    #expect(harness.effects.leaseReads == 0)
  }

  @Test("a reply without a vote promise grants no lease")
  func noPromise() throws {
    var (harness, round) = try leader()
    try harness.receive(Self.heartbeatReply(round, votePromise: .zero), term: 1)
    try harness.step(.readByLease([7]))
    #expect(harness.effects.readsReady.isEmpty)
    #expect(!harness.effects.heartbeats.isEmpty)
  }

  @Test("pitfall 19: a lease counts from the round's send time, minus clock drift")
  func fromSending() throws {
    var (harness, round) = try leader()
    let end = harness.now + Self.settings.minElectionTimeout.shortened
    harness.now = harness.now + .milliseconds(40)
    try harness.receive(Self.heartbeatReply(round), term: 1)
    harness.now = end - .nanoseconds(1)
    try harness.step(.readByLease([7]))
    #expect(harness.effects.leaseReads == 1)
    harness.now = end
    try harness.step(.readByLease([8]))
    #expect(harness.effects.leaseReads == 0)
    #expect(harness.effects.readsReady.isEmpty)
  }

  @Test("a lease lasts for the shorter of the voter's and the leader's timeout")
  func differentTimeouts() throws {
    for (votePromise, lasts) in [(100, 98), (5000, 294)] as [(UInt64, UInt64)] {
      var (harness, round) = try leader()
      let sent = harness.now
      try harness.receive(
        Self.heartbeatReply(round, votePromise: .milliseconds(votePromise)), term: 1)
      harness.now = sent + .milliseconds(lasts)
      try harness.step(.readByLease([7]))
      #expect(harness.effects.leaseReads == 1)
      harness.now = sent + .milliseconds(lasts + 1)
      try harness.step(.readByLease([8]))
      #expect(harness.effects.leaseReads == 0)
    }
  }

  @Test("with five voters, a lease needs promises from two followers")
  func quorum() throws {
    var (harness, round) = try leader(5)
    try harness.receive(Self.heartbeatReply(round), from: n2, term: 1)
    try harness.step(.readByLease([7]))
    #expect(harness.effects.leaseReads == 0)
    try harness.receive(Self.heartbeatReply(round), from: n3, term: 1)
    try harness.step(.readByLease([8]))
    #expect(harness.effects.leaseReads == 1)
  }

  @Test("pitfall 16: before the term's first commit there is nothing to read from")
  func ownTermFirst() throws {
    var harness = SingleNodeHarness(settings: Self.settings)
    try harness.completeWrites(try harness.becomeLeader())
    try harness.receive(Self.heartbeatReply(1), term: 1)
    try harness.step(.readByLease([7]))
    #expect(harness.effects.readsReady.isEmpty)
    #expect(harness.effects.leaseReads == 0)
  }

  @Test("pitfalls 20 and 66: a leadership transfer ends lease reads for the term")
  func handOver() throws {
    var (harness, round) = try leader()
    try harness.receive(Self.heartbeatReply(round), term: 1)
    try harness.accept(harness.node.log.last, from: n3)
    try harness.step(.transfer(to: n3))
    #expect(harness.effects.timeoutNows.count == 1)
    try harness.step(.readByLease([7]))
    #expect(harness.effects.leaseReads == 0)
  }

  @Test("promises from removed voters do not count")
  func formerVoters() throws {
    var (harness, round) = try leader(5)
    for peer in [n2, n3] { try harness.receive(Self.heartbeatReply(round), from: peer, term: 1) }
    let others = [n1, n4, n5].map { RaftTestCluster.member($0.number) }
    try harness.step(
      .propose([Proposal(ticket: 1, payload: .membership(Membership(voters: others)))], .zero))
    try #require(harness.node.membership?.voters == [n1, n4, n5])
    try harness.step(.readByLease([7]))
    #expect(harness.effects.leaseReads == 0)
  }

  // MARK: Voters

  /// A follower of n2 in term 1 that has just promised not to vote for another node.
  private func voter(_ settings: Settings = settings) throws -> SingleNodeHarness {
    var harness = SingleNodeHarness(settings: settings)
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 1)
    return harness
  }

  private func votePromise(_ harness: SingleNodeHarness) -> TimeSpan? {
    harness.effects.allMessages.lazy.compactMap { envelope -> TimeSpan? in
      if case .heartbeatReply(let reply) = envelope.message { reply.stickiness } else { nil }
    }.first
  }

  private func request(_ term: UInt64, isTransfer: Bool = false) -> VoteRequest {
    VoteRequest(candidacy: Term(term), lastLog: at(9, 9), isTransfer: isTransfer)
  }

  @Test("a voter promises an election timeout, if it offers lease reads itself")
  func promises() throws {
    #expect(votePromise(try voter()) == .milliseconds(300))
    #expect(votePromise(try voter(.lan)) == .zero)
  }

  @Test("a promise outlives the term it was given in")
  func laterTerm() throws {
    var harness = try voter()
    // A late reply with a higher term makes this node forget its leader.
    try harness.receive(.preVoteReply(.denying(Term(3))), from: n3, term: 3)
    try #require(harness.node.term == Term(3) && harness.node.leader == nil)
    try harness.saveHardState()
    harness.now = harness.now + .milliseconds(299)
    try harness.receive(.preVoteRequest(request(4)), from: n3, term: 3)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [false])
    try harness.receive(.voteRequest(request(3)), from: n3, term: 3)
    #expect(harness.effects.voteReplies.map(\.granted) == [false])
    try harness.receive(.voteRequest(request(4)), from: n3, term: 4)
    #expect(harness.node.term == Term(3), "not even the term is taken")
    harness.now = harness.now + .milliseconds(1)
    try harness.receive(.voteRequest(request(4)), from: n3, term: 4)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
  }

  @Test("without lease reads the same voter is free as soon as its leader's term is over")
  func withoutPromise() throws {
    var harness = try voter(.lan)
    try harness.receive(.preVoteReply(.denying(Term(3))), from: n3, term: 3)
    try harness.receive(.voteRequest(request(4)), from: n3, term: 4)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
  }

  @Test("the leader itself may ask for an election")
  func transfer() throws {
    var harness = try voter()
    try harness.receive(.voteRequest(request(2, isTransfer: true)), from: n3, term: 2)
    #expect(harness.effects.voteReplies.map(\.granted) == [true])
  }

  @Test("a broken connection starts no election, and helps none")
  func brokenConnection() throws {
    var harness = try voter()
    try harness.saveHardState()
    try harness.step(.connectionLost(n2))
    #expect(harness.effects.allMessages.isEmpty)
    #expect(harness.node.leader == n2)
    try harness.receive(.preVoteRequest(request(2)), from: n3, term: 1)
    #expect(harness.effects.preVoteReplies.map(\.granted) == [false])
  }

  @Test(
    "a leader that was cut off serves its lease, and nobody is elected before it is over",
    arguments: 0..<20)
  func cutOff(seed: UInt64) throws {
    var cluster = RaftTestCluster(3, seed: seed, settings: Self.settings)
    let old = try cluster.elect()
    try cluster.run(for: .milliseconds(200))
    for id in cluster.ids where id != old {
      cluster.network.cut(old, id)
      cluster.network.cut(id, old)
      try cluster.step(id, .connectionLost(old))
    }
    var served = 0
    while cluster.leader == old {
      let before = cluster.requests.leaseReads
      try cluster.read(at: old, byLease: true)
      served += cluster.requests.leaseReads - before
      try cluster.run(for: .milliseconds(5))
    }
    let next = try cluster.elect { $0 != old }
    try cluster.propose("newer", at: next)
    try cluster.run(for: .milliseconds(100))
    let before = cluster.requests.leaseReads
    try cluster.read(at: old, byLease: true)
    #expect(served > 40, "200 ms at least")
    #expect(cluster.requests.leaseReads == before)
  }
}
