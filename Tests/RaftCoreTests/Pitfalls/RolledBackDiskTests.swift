import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: a data directory is restored from an old copy")
struct RolledBackDiskTests {
  /// A cluster in which a follower's disk has lost entries that it acknowledged.
  private static func rolledBackCluster(seed: UInt64 = 1) throws -> (
    RaftTestCluster, leader: NodeID, old: NodeID
  ) {
    var cluster = RaftTestCluster(3, seed: seed)
    let leader = try cluster.elect()
    let follower = try #require(cluster.ids.first { $0 != leader })
    for number in 0..<5 { try cluster.propose("before \(number)", at: leader) }
    try cluster.run(for: .milliseconds(200))
    let copy = try #require(cluster.servers[follower]?.disk)
    for number in 0..<5 { try cluster.propose("after \(number)", at: leader) }
    try cluster.run(for: .milliseconds(200))
    try cluster.restoreDisk(copy, at: follower)
    return (cluster, leader, follower)
  }

  @Test("pitfall 71: a rolled-back node catches up and is promoted without an election")
  func filled() throws {
    for seed in UInt64(1)...10 {
      var (cluster, leader, old) = try Self.rolledBackCluster(seed: seed)
      let term = cluster[leader].term
      let disk = cluster.servers[old]?.disk.incarnation
      try cluster.run(atMost: .seconds(5)) {
        $0.hasConverged($0.ids) && $0.isSettled && $0[leader].membership?.voters == $0.ids
      }
      #expect(cluster[leader].isLeader && cluster[leader].term == term)
      #expect(cluster.servers[old]?.disk.incarnation != disk)
      #expect(cluster[leader].votersInStep == cluster.ids)
    }
  }

  @Test("pitfall 71: a node that lost an acknowledged entry elects no leader without it")
  func withholdsVote() throws {
    var cluster = RaftTestCluster(3)
    let a = try cluster.elect()
    let (b, c) = (cluster.ids.filter { $0 != a }[0], cluster.ids.filter { $0 != a }[1])
    try cluster.run(for: .milliseconds(100))
    let copy = try #require(cluster.servers[b]?.disk)
    cluster.partition([[a, b]])
    try cluster.propose("X", at: a)
    try cluster.run(for: .milliseconds(100))
    try cluster.restoreDisk(copy, at: b)
    // Long enough for one heartbeat, but too short for a campaign by c, which also lacks X.
    try cluster.run(for: .milliseconds(60))
    try cluster.crash(a)
    cluster.partition([[b, c]])
    try cluster.run(for: .seconds(10))
    #expect(cluster.leader == nil)
    cluster.start(a)
    cluster.heal()
    try cluster.run(atMost: .seconds(10)) { $0.hasConverged($0.ids) && $0.isSettled }
  }

  @Test("pitfall 71: a heartbeat beyond the end of the log reveals a rollback")
  func detectsRollback() throws {
    var harness = SingleNodeHarness(log: [1, 1], hardState: HardState(term: Term(1), vote: nil))
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: LogIndex(3))), term: 1)
    #expect(harness.effects.oldCopy == nil)
    try harness.receive(.heartbeat(Heartbeat(round: 2, commit: LogIndex(4))), term: 1)
    #expect(harness.effects.oldCopy == RolledBackDisk(acknowledged: LogIndex(4), end: LogIndex(3)))
    let request = VoteRequest(candidacy: Term(2), lastLog: at(1, 9), isTransfer: true)
    try harness.receive(.voteRequest(request), from: n3, term: 2)
    #expect(harness.effects.voteReplies.map(\.granted) == [false])
  }

  @Test("pitfall 71: a heartbeat meant for the previous disk indicates no rollback")
  func newDisk() throws {
    var node = RaftNode(
      id: n1, settings: .lan,
      recovered: RecoveredRaftState(
        ballot: .blank, incarnation: DiskIncarnation(101), snapshot: nil, base: .origin, slots: []),
      seed: 1, at: Instant(nanoseconds: 0))
    let heartbeat = Heartbeat(round: 9, commit: LogIndex(7))
    let effects = node.step(
      .received(Envelope(from: n2, to: n1, term: Term(1), message: .heartbeat(heartbeat))),
      at: Instant(nanoseconds: 1))
    #expect(effects.oldCopy == nil)
  }

  // A member running release 67a7e5d does not detect the rollback, and remains a voter.
  @Test("pitfall 71: a follower that says it lacks what it acknowledged is filled all the same")
  func releasedFollower() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.completeWrites(try harness.propose("x", "y"))
    try harness.accept(at(1, 4), from: n2)
    #expect(harness.node.commit == LogIndex(4))
    try harness.step(.peerReset(n2))
    #expect(harness.effects.appends.map(\.previous) == [at(1, 4)])
    try harness.receive(
      .appendReply(.rejected(previous: at(1, 4), hint: at(0, 1))), from: n2, term: 1)
    #expect(harness.effects.appends.map(\.previous) == [at(0, 1)])
    #expect(harness.effects.appends.map(\.entries.count) == [3])
    // For the rest of the term, heartbeats carry the index that the follower once acknowledged.
    try harness.wait(.milliseconds(50))
    #expect(harness.effects.heartbeats.map(\.commit) == [LogIndex(4), .zero])
    try harness.accept(at(1, 4), from: n2)
    guard case .leader(let leadership) = harness.node.role else { throw TestViolation("no leader") }
    #expect(leadership.progress[n2]?.match == LogIndex(4))
  }

  @Test("pitfall 71: an acknowledgement from before a broken connection commits nothing after it")
  func recounted() throws {
    var harness = SingleNodeHarness(voters: 5)
    try harness.becomeLeader()
    try harness.completeWrites(harness.effects)
    for peer in [n2, n3] { try harness.accept(at(1, 2), from: peer) }
    try harness.completeWrites(try harness.propose("x"))
    try harness.accept(at(1, 3), from: n2)
    try harness.step(.peerReset(n2))
    try harness.accept(at(1, 3), from: n3)
    #expect(harness.node.commit == LogIndex(2))
    try harness.accept(at(1, 3), from: n2)
    #expect(harness.node.commit == LogIndex(3))
  }

  @Test("pitfall 71: a log shorter than the known commit index gets no vote")
  func knownCommitIndex() throws {
    var harness = SingleNodeHarness(log: [1], hardState: HardState(term: Term(1), vote: nil))
    // The leader fails before the follower's log matches.
    try harness.append([], after: at(1, 7), commit: 6, term: 1)
    #expect(harness.node.knownCommit == LogIndex(6) && harness.node.commit == .zero)
    for _ in 0..<3 where harness.node.nextDeadline < .distantFuture {
      try harness.advanceToDeadline()
      #expect(harness.effects.preVoteRequests.isEmpty)
    }
    #expect(harness.node.leader == nil)
    for (end, isGranted) in [(UInt64(5), false), (6, true)] {
      let request = VoteRequest(candidacy: Term(end), lastLog: at(1, end), isTransfer: false)
      harness.now = harness.now + .seconds(1)
      try harness.receive(.preVoteRequest(request), from: n3, term: 1)
      #expect(harness.effects.preVoteReplies.map(\.granted) == [isGranted])
      try harness.receive(.voteRequest(request), from: n3, term: end)
      #expect(harness.effects.voteReplies.map(\.granted) == [isGranted])
      try harness.saveHardState()
    }
  }
}
