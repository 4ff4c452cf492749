import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: state divergence")
struct QuarantineTests {
  private static let right: UInt64 = 0xa
  private static let wrong: UInt64 = 0xb

  private static func checksum(_ index: UInt64, _ hash: UInt64) -> StateChecksum {
    StateChecksum(index: LogIndex(index), hash: hash)
  }

  private static func reply(
    _ harness: SingleNodeHarness, checksum: StateChecksum?, needsState: Bool = false
  ) -> Message {
    guard case .leader(let leadership) = harness.node.role else { return .append(.empty) }
    return .heartbeatReply(
      HeartbeatReply(
        round: leadership.rounds.newest, mark: checksum, applied: LogIndex(1),
        needsState: needsState))
  }

  /// A cluster with a snapshot and some writes, in which the selected nodes diverge. In the
  /// predicate, n1 denotes the leader.
  private static func cluster(diverging: (NodeID) -> Bool) throws -> (RaftTestCluster, NodeID) {
    var cluster = RaftTestCluster(3, learners: 1)
    let leader = try cluster.elect()
    for number in 0..<12 { try cluster.propose("x\(number)", at: leader) }
    try cluster.run(for: .milliseconds(200))
    try cluster.takeSnapshot(at: leader)
    for id in cluster.ids where diverging(id == leader ? n1 : id == n1 ? leader : id) {
      cluster.servers[id]?.hasDiverged = true
    }
    for number in 0..<12 { try cluster.propose("y\(number)", at: leader) }
    return (cluster, leader)
  }

  @Test("pitfall 50: a follower whose state differs takes the leader's, and no other node does")
  func follower() throws {
    var (cluster, leader) = try Self.cluster { $0 == n2 }
    try cluster.run(for: .milliseconds(300))
    #expect(cluster.requests.quarantines == 1)
    try cluster.takeSnapshot(at: leader)
    try cluster.run(atMost: .seconds(5)) { cluster in
      cluster.hasConverged(cluster.ids)
        && cluster.ids.allSatisfy { cluster[$0].isStateValid }
    }
    #expect(cluster.leader == leader)
    #expect(cluster.requests.quarantines == 1)
  }

  @Test("pitfall 50: a leader whose state differs from a quorum's leads no longer")
  func leader() throws {
    var (cluster, wrong) = try Self.cluster { $0 == n1 }
    try cluster.run(atMost: .seconds(5)) { $0.requests.quarantines == 1 }
    #expect(!cluster[wrong].isLeader)
    #expect(!cluster[wrong].isStateValid)
    let next = try cluster.elect { $0 != wrong }
    try cluster.run(for: .milliseconds(200))
    try cluster.takeSnapshot(at: next)
    try cluster.run(atMost: .seconds(5)) { cluster in
      cluster.hasConverged(cluster.ids) && cluster[wrong].isStateValid
    }
  }

  @Test("pitfall 50: a learner is compared, and decides nothing")
  func learner() throws {
    var (cluster, leader) = try Self.cluster { $0 == n4 }
    try cluster.run(for: .milliseconds(300))
    #expect(cluster.requests.quarantines == 1)
    try cluster.takeSnapshot(at: leader)
    try cluster.run(atMost: .seconds(5)) { $0.hasConverged($0.ids) && $0[n4].isStateValid }
  }

  @Test("pitfall 50: without a checksum quorum, divergence is reported with no quarantine")
  func noChecksumQuorum() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.step(.applied(LogIndex(2), mark: Self.checksum(2, Self.right)))
    var divergence: LogIndex?
    for _ in 0..<200 {
      try harness.wait(.milliseconds(50))
      for (peer, hash) in [(n2, Self.wrong), (n3, UInt64(0xc))] {
        try harness.receive(
          Self.reply(harness, checksum: Self.checksum(2, hash)), from: peer,
          term: harness.node.term.number)
        divergence = harness.effects.divergence ?? divergence
      }
    }
    try harness.advanceToDeadline()
    #expect((harness.effects.divergence ?? divergence) == LogIndex(2))
    #expect(harness.node.isStateValid)
  }

  @Test("pitfall 50: a leader's late checksum is compared with its followers'")
  func lateLeader() throws {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    for peer in [n2, n3] {
      try harness.receive(
        Self.reply(harness, checksum: Self.checksum(2, Self.right)), from: peer,
        term: harness.node.term.number)
    }
    #expect(harness.node.isLeader)
    try harness.step(.applied(LogIndex(2), mark: Self.checksum(2, Self.wrong)))
    #expect(!harness.node.isLeader)
    #expect(harness.effects.quarantine?.agreed == Self.checksum(2, Self.right))
  }

  @Test("a diverged state's snapshot is ignored, and its checksum is not reported")
  func wrongSnapshot() throws {
    var harness = SingleNodeHarness(log: [1, 1], hardState: HardState(term: Term(1), vote: nil))
    try harness.append([], after: at(1, 3), commit: 3, term: 1)
    try harness.step(.applied(LogIndex(3), mark: Self.checksum(3, Self.wrong)))
    let heartbeat = Heartbeat(round: 1, commit: LogIndex(3), agreed: Self.checksum(3, Self.right))
    try harness.receive(.heartbeat(heartbeat), term: 1)
    #expect(!harness.node.isStateValid)
    let known = Membership(voters: (1...3).map { RaftTestCluster.member($0) })
    try harness.step(
      .snapshotTaken(
        SnapshotDescriptor(
          position: at(1, 3), logTime: .zero, membership: known, cluster: ClusterID(7, epoch: 1),
          stateHash: Self.wrong)))
    #expect(harness.node.snapshot == nil)
    #expect(harness.node.log.base == .origin)
    try harness.step(.applied(LogIndex(3), mark: Self.checksum(3, Self.wrong)))
    try harness.receive(
      .heartbeat(Heartbeat(round: 2, commit: LogIndex(3), agreed: nil)), term: 1)
    let replies = harness.effects.messages.compactMap { envelope -> HeartbeatReply? in
      if case .heartbeatReply(let reply) = envelope.message { reply } else { nil }
    }
    #expect(replies.map(\.mark) == [nil])
    #expect(replies.map(\.needsState) == [true])
  }

  @Test("a voter without a state acknowledges entries while it receives one: a quorum needs it")
  func acknowledgesMeanwhile() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var cluster = RaftTestCluster(3, settings: .lan.with(limits))
    cluster.snapshotsOnDemand = false
    let leader = try cluster.elect()
    for number in 0..<5 { try cluster.propose("x\(number)", at: leader) }
    try cluster.run(for: .milliseconds(100))
    try cluster.takeSnapshot(at: leader)
    let (lost, dead) = (
      cluster.ids.filter { $0 != leader }[0], cluster.ids.filter { $0 != leader }[1]
    )
    for number in 0..<5 { try cluster.propose("y\(number)", at: leader) }
    try cluster.run(for: .milliseconds(100))
    // Make the log of the node that loses its state start after the leader's snapshot.
    try cluster.takeSnapshot(at: lost)
    try cluster.run(for: .milliseconds(100))
    try cluster.crash(dead)
    try cluster.crash(lost)
    cluster.servers[lost]?.disk.lostState = true
    cluster.start(lost)
    try cluster.run(for: .seconds(2))
    #expect(cluster.leader == leader)
    let end = cluster.oracle.end
    for number in 0..<5 { try cluster.propose("z\(number)", at: leader) }
    try cluster.run(for: .milliseconds(500))
    #expect(cluster.oracle.end.number >= end.number + 5)
    #expect(!cluster[lost].isStateValid)
    try cluster.takeSnapshot(at: leader)
    try cluster.run(atMost: .seconds(5)) {
      $0[lost].isStateValid && $0.hasConverged([leader, lost])
    }
  }

  @Test("a node starts despite a lost state and a truncated log")
  func shortLog() throws {
    let known = Membership(voters: (1...3).map { RaftTestCluster.member($0) })
    let snapshot = SnapshotDescriptor(
      position: at(1, 9), logTime: .zero, membership: known, cluster: ClusterID(7, epoch: 1),
      stateHash: 1)
    let node = RaftNode(
      id: n1, settings: .lan,
      recovered: RecoveredRaftState(
        ballot: HardState(term: Term(1), vote: nil), incarnation: DiskIncarnation(100),
        snapshot: snapshot, base: .origin, slots: [.entry(SingleNodeHarness.genesis(3))],
        isStateValid: false),
      seed: 1, at: Instant(nanoseconds: 0))
    try node.checkInvariants()
  }
}

extension Append {
  static let empty = Append(previous: .origin, entries: [], commit: .zero)
}
