import Determinism
import RaftTypes
import TestTraits
import Testing

@testable import RaftCore

@Suite("Pitfalls: slow and hung disks")
struct SlowDiskElectionTests {
  private static let request = VoteRequest(candidacy: Term(1), lastLog: at(0, 1), isTransfer: false)

  /// Node 1 as a candidate whose vote is not yet durable.
  private static func candidate() throws -> SingleNodeHarness {
    var harness = SingleNodeHarness()
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(1))), term: 0)
    return harness
  }

  @Test(
    "a quorum that can commit elects a leader, however its slow disks are spread",
    .optimized, arguments: [3, 4, 5, 7], [200, 400, 1000, 2000] as [UInt64])
  func elects(voters: Int, milliseconds: UInt64) throws {
    let slowest = TimeSpan.milliseconds(milliseconds)
    for seed in 0..<18 as Range<UInt64> {
      var cluster = RaftTestCluster(voters, seed: seed, settings: seed < 12 ? .lan : .lanFast)
      let old = try cluster.elect()
      try cluster.run(for: .seconds(1))
      let others = cluster.ids.filter { $0 != old }
      let alive = seed % 4 < 3 ? Array(others.prefix(voters / 2 + 1)) : others
      for (offset, id) in alive.enumerated() {
        let spread = cluster.random.span(from: .zero, to: slowest)
        let delays = [offset == Int(seed % 2) ? slowest : .zero, slowest, spread]
        cluster.servers[id]?.disk.syncDelay = delays[Int(seed % 3)]
      }
      for id in cluster.ids where !alive.contains(id) { try cluster.crash(id) }
      if seed.isMultiple(of: 2) { for id in alive { try cluster.step(id, .connectionLost(old)) } }
      // An election takes four syncs and its first entry one. A split vote adds up to six.
      let election = TimeSpan.seconds(2) + slowest * 11
      try cluster.elect(atMost: election)
      // A node that had already won its pre-vote for the next term can still cause one election.
      try cluster.run(for: slowest * 2)
      let leader = try cluster.elect(atMost: election)
      let term = cluster[leader].term
      try cluster.propose("x", at: leader)
      try cluster.run(for: .seconds(1) + slowest * 3)
      #expect(cluster.hasCommitted("x") && cluster[leader].term == term, "seed \(seed)")
    }
  }

  @Test("a candidate's timer starts when its vote is durable, and allows for as slow a voter")
  func candidateWaitsForItsDisk() throws {
    var harness = try Self.candidate()
    let issued = harness.effects
    #expect(issued.messages.isEmpty)
    #expect(try harness.wait(.seconds(4)).allMessages.isEmpty)
    try harness.completeWrites(issued)
    #expect(try harness.wait(.milliseconds(4299)).allMessages.isEmpty)
    #expect(try harness.wait(.milliseconds(301)).preVoteRequests.count == 2)
  }

  @Test("a vote that arrives after the election has timed out still wins it")
  func lateVote() throws {
    var harness = try Self.candidate()
    try harness.completeWrites(harness.effects)
    for _ in 0..<8 { try harness.advanceToDeadline() }
    try harness.receive(.voteReply(.granting(Term(1))), term: 1)
    #expect(harness.node.isLeader && harness.node.term == Term(1))
  }

  @Test("a late vote wins nothing once the term has had a leader", arguments: [n1, n3])
  func lateVoteAfterLeader(winner: NodeID) throws {
    var harness = try Self.candidate()
    try harness.completeWrites(harness.effects)
    try harness.advanceToDeadline()
    let heartbeat = Message.heartbeat(Heartbeat(round: 1, commit: .zero))
    try harness.receive(
      winner == n1 ? .voteReply(.granting(Term(1))) : heartbeat, from: n3, term: 1)
    try #require(harness.node.leader == winner)
    for _ in 0..<3 { try harness.wait(.seconds(1)) }
    try #require(harness.effects.preVoteRequests.count == 2)
    try harness.receive(.voteReply(.granting(Term(1))), term: 1)
    #expect(!harness.node.isLeader)
  }

  @Test("a voter joins no other election until its vote has left and had time to count")
  func voterWaitsForItsDisk() throws {
    var harness = SingleNodeHarness()
    let issued = try harness.receive(.voteRequest(Self.request), term: 1)
    #expect(issued.messages.isEmpty && issued.afterBallot.count == 1)
    #expect(try harness.wait(.seconds(4)).allMessages.isEmpty)
    let next = VoteRequest(candidacy: Term(2), lastLog: at(0, 1), isTransfer: false)
    #expect(try harness.receive(.preVoteRequest(next), from: n3, term: 1).allMessages.isEmpty)
    try harness.completeWrites(issued)
    #expect(try harness.wait(.milliseconds(3999)).allMessages.isEmpty)
    #expect(try harness.receive(.preVoteRequest(next), from: n3, term: 1).allMessages.isEmpty)
    #expect(try harness.wait(.milliseconds(1)).allMessages.isEmpty)
    let replies = try harness.receive(.preVoteRequest(next), from: n3, term: 1).preVoteReplies
    #expect(replies.map(\.granted) == [true])
  }

  @Test("a slow vote in an election that is already decided does not delay the next one")
  func decidedElection() throws {
    var harness = SingleNodeHarness()
    let issued = try harness.receive(.voteRequest(Self.request), term: 1)
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 1)
    try harness.wait(.seconds(4))
    try harness.completeWrites(issued)
    let next = VoteRequest(candidacy: Term(2), lastLog: at(0, 1), isTransfer: false)
    let replies = try harness.receive(.preVoteRequest(next), from: n3, term: 1).preVoteReplies
    #expect(replies.map(\.granted) == [true])
  }

  @Test("a voter that missed its term's leader learns of it from a pre-vote")
  func missedLeader() throws {
    var harness = SingleNodeHarness()
    let issued = try harness.receive(.voteRequest(Self.request), term: 1)
    try harness.wait(.seconds(9))
    try harness.completeWrites(issued)
    let next = VoteRequest(candidacy: Term(2), lastLog: at(1, 2), isTransfer: false)
    let replies = try harness.receive(.preVoteRequest(next), from: n3, term: 1).preVoteReplies
    #expect(replies.map(\.granted) == [true])
  }

  @Test("a follower that is saving a term answers that term's leader, and no earlier one")
  func answersWhileSyncing() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(1), vote: n3))
    let heartbeat = Message.heartbeat(Heartbeat(round: 7, commit: .zero))
    let current = try harness.receive(heartbeat, term: 2)
    #expect(current.messages.count == 1 && current.heartbeatReplies.map(\.round) == [7])
    let stale = try harness.receive(heartbeat, from: n3, term: 1)
    #expect(stale.messages.isEmpty && stale.heartbeatReplies.map(\.round) == [0])
  }

  /// The leader reaches only two of its four followers, and the disk of one of them hangs.
  @Test("a leader whose only quorum has a hung follower resigns", arguments: [true, false])
  func hungFollower(isReported: Bool) throws {
    var cluster = RaftTestCluster(5)
    let old = try cluster.elect()
    try cluster.run(for: .seconds(1))
    let others = cluster.ids.filter { $0 != old }
    cluster.partition([others, [old] + others.prefix(2)])
    cluster.servers[others[0]]?.disk.hangs = true
    cluster.servers[others[0]]?.core?.isFit = !isReported
    try cluster.propose("x", at: old)
    try cluster.run(for: .milliseconds(4900))
    #expect(cluster.leader == old && !cluster.hasCommitted("x"))
    try cluster.run(for: .seconds(1))
    #expect(cluster.hasCommitted("x") == isReported)
    #expect((cluster.leader == old) == !isReported)
  }
}
