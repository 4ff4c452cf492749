import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: snapshots")
struct SnapshotPitfallTests {
  private static func snapshot(_ position: LogPosition) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: position, logTime: .zero, membership: MembershipTests.simple([1, 2, 3]),
      cluster: ClusterID(7, epoch: 1), stateHash: 0)
  }

  @Test("pitfall 32: a snapshot over a log that differs removes all of it; the next append fits")
  func divergent() throws {
    var harness = SingleNodeHarness(
      log: [2, 2, 2, 2, 2, 2], hardState: HardState(term: Term(3), vote: nil))
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 3)
    try harness.step(.snapshotReceived(Self.snapshot(at(3, 4))))
    #expect(harness.effects.install?.position == at(3, 4))
    #expect(harness.node.log.last == at(3, 4))
    #expect(harness.effects.acknowledged == [at(3, 4)])
    try harness.append(SingleNodeHarness.entries(3, 5...6), after: at(3, 4), term: 3)
    #expect(harness.node.log.last == at(3, 6))
  }

  @Test("a snapshot of a position that the log holds keeps what follows it")
  func keepsTail() throws {
    var harness = SingleNodeHarness(
      log: [2, 2, 2, 2, 2, 2], hardState: HardState(term: Term(3), vote: nil))
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 3)
    try harness.step(.snapshotReceived(Self.snapshot(at(2, 4))))
    #expect(harness.node.log.base == at(2, 4))
    #expect(harness.node.log.last == at(2, 7))
    #expect(harness.effects.logWrites.isEmpty)
    #expect(harness.effects.acknowledged == [at(2, 4)])
  }

  @Test("pitfall 24: an installed snapshot's configuration replaces that of the entries it removes")
  func configuration() throws {
    let conflicting = Entry(
      position: at(2, 2), logTime: .zero,
      payload: .membership(MembershipTests.simple([1, 2, 3, 4, 5])))
    var node = RaftNode(
      id: n1, settings: .lan,
      recovered: RecoveredRaftState(
        ballot: HardState(term: Term(3), vote: nil), incarnation: DiskIncarnation(100),
        snapshot: nil, base: .origin,
        slots: [.entry(SingleNodeHarness.genesis(3)), .entry(conflicting)]),
      seed: 1, at: Instant(nanoseconds: 0))
    _ = node.step(.snapshotReceived(Self.snapshot(at(3, 4))), at: Instant(nanoseconds: 1))
    #expect(node.membership?.voters == [n1, n2, n3])
  }

  @Test("pitfall 33: a stale or repeated snapshot changes nothing, and is answered")
  func stale() throws {
    var harness = SingleNodeHarness(
      log: [1, 1, 1, 1], hardState: HardState(term: Term(1), vote: nil))
    try harness.append([], after: at(1, 5), commit: 5, term: 1)
    let before = harness.node.log
    let chunk = SnapshotChunk(snapshot: Self.snapshot(at(1, 4)), offset: 0, size: 3, bytes: [0])
    try harness.receive(.snapshotChunk(chunk), term: 1)
    #expect(harness.effects.chunks.isEmpty)
    #expect(harness.effects.acknowledged == [at(1, 5)])
    try harness.step(.snapshotReceived(Self.snapshot(at(1, 4))))
    #expect(harness.effects.install == nil)
    #expect(harness.node.log == before)
    #expect(harness.node.commit == LogIndex(5))
  }

  @Test("pitfall 40: a snapshot chunk counts as leader contact and ends a candidacy")
  func candidateSteps() throws {
    var harness = SingleNodeHarness()
    try harness.advanceToDeadline()
    try harness.receive(.preVoteReply(.granting(Term(1))), term: 0)
    guard case .candidate = harness.node.role else { throw TestViolation("no candidate") }
    let chunk = SnapshotChunk(snapshot: Self.snapshot(at(1, 9)), offset: 0, size: 3, bytes: [0])
    try harness.receive(.snapshotChunk(chunk), from: n3, term: 1)
    #expect(harness.node.leader == n3)
    #expect(harness.effects.chunks.count == 1)
    for _ in 0..<50 {
      try harness.wait(.milliseconds(250))
      try harness.receive(.snapshotChunk(chunk), from: n3, term: 1)
      #expect(harness.node.leader == n3)
    }
  }

  @Test("a leader ignores a snapshot of entries that it already has")
  func leader() throws {
    var harness = SingleNodeHarness(log: [1, 1])
    try harness.becomeLeader()
    try harness.step(.snapshotReceived(Self.snapshot(at(1, 3))))
    #expect(harness.node.isLeader)
    #expect(harness.effects.install == nil)
  }
}
