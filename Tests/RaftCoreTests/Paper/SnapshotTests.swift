import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§7 Snapshots")
struct SnapshotTests {
  /// A cluster with a leader and ten replicated entries. It retains `tail` bytes of log after a
  /// snapshot.
  private static func cluster(tail: Int = 0, seed: UInt64 = 1) throws -> (RaftTestCluster, NodeID) {
    var limits = Limits()
    limits.tailBytes = tail
    var cluster = RaftTestCluster(3, seed: seed, settings: .lan.with(limits))
    let leader = try cluster.elect()
    for number in 0..<10 { try cluster.propose("x\(number)", at: leader) }
    try cluster.run(for: .milliseconds(500))
    return (cluster, leader)
  }

  @Test("pitfall 38: replication continues after the entire log is compacted")
  func noTail() throws {
    var (cluster, leader) = try Self.cluster()
    for id in cluster.ids { try cluster.takeSnapshot(at: id) }
    #expect(cluster[leader].log.base == cluster[leader].log.last)
    try cluster.propose("y", at: leader)
    try cluster.run(for: .milliseconds(500))
    #expect(cluster.hasConverged(cluster.ids))
  }

  @Test("a tail stays for followers a little slower than the snapshot")
  func tail() throws {
    var (cluster, leader) = try Self.cluster(tail: 100)
    try cluster.takeSnapshot(at: leader)
    let kept = cluster[leader].log.last.index.distance(from: cluster[leader].log.base.index)
    #expect(kept == 2)
    #expect(cluster[leader].log.bytes <= 100)
  }

  @Test("a follower that lacks compacted entries gets the snapshot, then the log")
  func farBehind() throws {
    var (cluster, leader) = try Self.cluster()
    let follower = try #require(cluster.ids.first { $0 != leader })
    try cluster.crash(follower)
    for number in 0..<10 { try cluster.propose("y\(number)", at: leader) }
    try cluster.run(for: .milliseconds(200))
    try cluster.takeSnapshot(at: leader)
    try cluster.propose("z", at: leader)
    cluster.start(follower)
    try cluster.run(for: .seconds(1))
    #expect(cluster[follower].snapshot?.position == cluster[leader].snapshot?.position)
    #expect(cluster.hasConverged(cluster.ids))
    #expect(cluster[leader].term == cluster[follower].term)
  }

  @Test("a snapshot arrives over links that lose and copy a third of everything", arguments: 0..<10)
  func lossy(seed: UInt64) throws {
    var (cluster, leader) = try Self.cluster(seed: seed)
    let follower = try #require(cluster.ids.first { $0 != leader })
    try cluster.crash(follower)
    for number in 0..<10 { try cluster.propose("y\(number)", at: leader) }
    try cluster.run(for: .milliseconds(200))
    try cluster.takeSnapshot(at: leader)
    cluster.start(follower)
    cluster.network.lossPercent = 30
    cluster.network.duplicatePercent = 30
    try cluster.run(for: .seconds(20))
    cluster.network.lossPercent = 0
    try cluster.run(atMost: .seconds(5)) { $0.hasConverged($0.ids) }
  }

  @Test("the leader retries if the final acknowledgement of a transfer is lost")
  func lostFinalAcknowledgement() throws {
    var (cluster, leader) = try Self.cluster()
    let follower = try #require(cluster.ids.first { $0 != leader })
    try cluster.crash(follower)
    try cluster.propose("y", at: leader)
    try cluster.run(for: .milliseconds(200))
    try cluster.takeSnapshot(at: leader)
    cluster.start(follower)
    cluster.network.filter = { envelope in
      if case .appendReply(.accepted) = envelope.message, envelope.from == follower { return .drop }
      return .deliver
    }
    try cluster.run(atMost: .seconds(5)) { $0[follower].snapshot != nil }
    cluster.network.filter = { _ in .deliver }
    try cluster.propose("z", at: leader)
    try cluster.run(atMost: .seconds(2)) { $0.hasConverged($0.ids) }
  }

  @Test("copies of an answer do not multiply the transfer")
  func duplicateReplies() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    let descriptor = try Self.compacted(&harness)
    try harness.receive(
      .appendReply(.rejected(previous: at(0, 1), hint: .origin)), from: n3, term: 1)
    #expect(harness.effects.snapshotSends.map(\.offset) == [0])
    let reply = SnapshotReply(position: descriptor.position, received: 10)
    try harness.receive(.snapshotReply(reply), from: n3, term: 1)
    #expect(harness.effects.snapshotSends.map(\.offset) == [10])
    try harness.receive(.snapshotReply(reply), from: n3, term: 1)
    #expect(harness.effects.snapshotSends.isEmpty)
  }

  @Test("a follower whose disk returns gets the dropped first chunk again at once")
  func hungReceiver() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    _ = try Self.compacted(&harness)
    try harness.receive(
      .appendReply(.rejected(previous: at(0, 1), hint: .origin)), from: n3, term: 1)
    let late = SnapshotReply(position: at(0, 1), received: 10)
    try harness.receive(.snapshotReply(late), from: n3, term: 1)
    #expect(harness.effects.snapshotSends.isEmpty)
    for _ in 0..<60 {
      try harness.wait(.milliseconds(50))
      let round = harness.effects.heartbeats.first?.round ?? 0
      let reply = HeartbeatReply(round: round, mark: nil, applied: .zero)
      for peer in [n2, n3] { try harness.receive(.heartbeatReply(reply), from: peer, term: 1) }
    }
    try harness.receive(.snapshotReply(late), from: n3, term: 1)
    #expect(harness.effects.snapshotSends.map(\.offset) == [0])
  }

  @Test("after a timeout, a transfer resumes from the receiver's offset")
  func startsOver() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    let descriptor = try Self.compacted(&harness)
    try harness.receive(
      .appendReply(.rejected(previous: at(0, 1), hint: .origin)), from: n3, term: 1)
    for received: UInt64 in [20, 5] {
      let reply = SnapshotReply(position: descriptor.position, received: received)
      try harness.receive(.snapshotReply(reply), from: n3, term: 1)
    }
    var offsets: [UInt64] = []
    for _ in 0..<20 {
      try harness.wait(.milliseconds(50))
      offsets += harness.effects.snapshotSends.map(\.offset)
      let round = harness.effects.heartbeats.first?.round ?? 0
      let reply = HeartbeatReply(round: round, mark: nil, applied: .zero)
      try harness.receive(.heartbeatReply(reply), from: n2, term: 1)
    }
    #expect(offsets == [5])
  }

  @Test("a receiver that had all of it and lost it in a crash is sent it again")
  func lostAll() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    let descriptor = try Self.compacted(&harness)
    try harness.receive(
      .appendReply(.rejected(previous: at(0, 1), hint: .origin)), from: n3, term: 1)
    let whole = SnapshotReply(position: descriptor.position, received: 20)
    try harness.receive(.snapshotReply(whole), from: n3, term: 1)
    var offsets: [UInt64] = []
    for _ in 0..<40 {
      try harness.wait(.milliseconds(50))
      offsets += harness.effects.snapshotSends.map(\.offset)
      let round = harness.effects.heartbeats.first?.round ?? 0
      let issued = harness.effects.appends.map(\.previous)
      let reply = HeartbeatReply(round: round, mark: nil, applied: .zero)
      try harness.receive(.heartbeatReply(reply), from: n2, term: 1)
      for previous in issued {
        try harness.receive(
          .appendReply(.rejected(previous: previous, hint: .origin)), from: n3, term: 1)
      }
    }
    #expect(offsets == [0, 0, 0])
  }

  @Test("a slow receiver is waited for, unless it reconnects", arguments: [false, true])
  func slowReceiver(reconnects: Bool) throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    _ = try Self.compacted(&harness)
    try harness.receive(
      .appendReply(.rejected(previous: at(0, 1), hint: .origin)), from: n3, term: 1)
    func countSends(inHeartbeats count: Int) throws -> Int {
      try (0..<count).reduce(0) { sends, _ in
        try harness.wait(.milliseconds(50))
        let (sent, round) = (harness.effects.snapshotSends, harness.effects.heartbeats.first?.round)
        let reply = HeartbeatReply(round: round ?? 0, mark: nil, applied: .zero)
        for peer in [n2, n3] { try harness.receive(.heartbeatReply(reply), from: peer, term: 1) }
        return sends + sent.count
      }
    }
    #expect(try countSends(inHeartbeats: 40) == 2)
    if reconnects { try harness.step(.peerReset(n3)) }
    #expect(try countSends(inHeartbeats: 14) == (reconnects ? 1 : 0))
  }

  @Test("a leader deposed within a step sends no snapshot in the new term")
  func losesTheLead() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    _ = try Self.compacted(&harness)
    let rejection = Message.appendReply(.rejected(previous: at(0, 1), hint: .origin))
    try harness.receive(rejection, from: n3, term: 1)
    #expect(harness.effects.snapshotSends.count == 1)
    let position = try #require(harness.node.snapshot?.position)
    let more = Message.snapshotReply(SnapshotReply(position: position, received: 9))
    let heartbeat = Message.heartbeat(Heartbeat(round: 1, commit: .zero))
    let effects = harness.node.step(
      [
        .received(Envelope(from: n3, to: n1, term: Term(1), message: more)),
        .received(Envelope(from: n2, to: n1, term: Term(2), message: heartbeat)),
      ], at: harness.now)
    #expect(effects.relinquish)
    #expect(effects.snapshotSends.isEmpty)
  }

  /// Applies and compacts everything the leader has.
  private static func compacted(_ harness: inout SingleNodeHarness) throws -> SnapshotDescriptor {
    let membership = try #require(harness.node.membership)
    let descriptor = SnapshotDescriptor(
      position: harness.node.log.last, logTime: .zero, membership: membership,
      cluster: ClusterID(7, epoch: 1), stateHash: 1)
    try harness.step(.snapshotTaken(descriptor))
    return descriptor
  }

  @Test("a crash between a snapshot and the log's reset leaves one whole state")
  func crashBetween() throws {
    let membership = MembershipTests.simple([1, 2, 3])
    let snapshot = SnapshotDescriptor(
      position: at(3, 9), logTime: LogTime(milliseconds: 4), membership: membership,
      cluster: ClusterID(7, epoch: 1), stateHash: 1)
    let slots =
      [LogSlot.entry(SingleNodeHarness.genesis(3))]
      + SingleNodeHarness.entries(2, 2...12).map { .entry($0) }
    var node = RaftNode(
      id: n1, settings: .lan,
      recovered: RecoveredRaftState(
        ballot: .blank, incarnation: DiskIncarnation(100), snapshot: snapshot, base: .origin,
        slots: slots), seed: 1, at: Instant(nanoseconds: 0))
    #expect(node.log.last == at(3, 9))
    let effects = node.step(.timePassed, at: Instant(nanoseconds: 1))
    #expect(effects.logWrites.map(\.change) == [.reset(snapshot)])
    try node.checkInvariants()
  }
}
