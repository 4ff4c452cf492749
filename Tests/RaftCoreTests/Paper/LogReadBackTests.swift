import BinaryCodec
import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Reading evicted log entries back from disk")
struct LogReadBackTests {
  /// A leader of three whose log is 1...6, all applied; only the newest body is in memory. Node 2
  /// has everything.
  private static func leader(readBytes bytes: Int = 1 << 20) throws -> SingleNodeHarness {
    var limits = Limits()
    limits.bodyBytes = 0
    limits.readBackBytes = bytes
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    try harness.completeWrites(try harness.propose("a", "b", "c", "d"))
    try harness.accept(harness.node.log.last, from: n2)
    return harness
  }

  /// Stand-ins for the entries that the disk would return for `positions`.
  private static func entries(_ positions: [LogPosition]) -> [Entry] {
    positions.map {
      Entry(position: $0, logTime: .zero, payload: .command(Bytes("\($0.index)".utf8)))
    }
  }

  /// Makes node 3 report that it has only the first entry.
  private static func lag(_ harness: inout SingleNodeHarness) throws {
    try harness.accept(at(0, 1), from: n3)
  }

  private static func isOnDisk(_ harness: SingleNodeHarness, _ index: UInt64) -> Bool {
    if case .onDisk? = harness.node.log.slot(at: LogIndex(index)) { true } else { false }
  }

  @Test("applied, durable entries are evicted, except the last applied one")
  func eviction() throws {
    var limits = Limits()
    limits.bodyBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    #expect((1...2).map { Self.isOnDisk(harness, $0) } == [true, false])
    let issued = try harness.propose("a", "b")
    try harness.accept(at(1, 4), from: n2)
    try harness.accept(at(1, 4), from: n3)
    // Committed by the followers and applied, but not yet durable on the leader.
    #expect(harness.node.handedOut == LogIndex(4))
    #expect((1...4).map { Self.isOnDisk(harness, $0) } == [true, true, false, false])
    try harness.completeWrites(issued)
    #expect((1...4).map { Self.isOnDisk(harness, $0) } == [true, true, true, false])
    #expect(harness.node.log.term(at: LogIndex(3)) == Term(1))
  }

  @Test("only unapplied entries may exceed the memory limit")
  func bound() throws {
    var limits = Limits()
    limits.bodyBytes = 2 * SingleNodeHarness.entry(1, 9).weight
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.append(SingleNodeHarness.entries(1, 2...9), after: at(0, 1), commit: 6, term: 1)
    try harness.completeWrites(harness.effects)
    try harness.wait(.milliseconds(1))
    // The three unapplied entries exceed the limit but stay in memory, as does the last applied
    // one.
    #expect((1...9).map { Self.isOnDisk(harness, $0) } == (1...9).map { $0 < 6 })
    try harness.append([], after: at(1, 9), commit: 9, term: 1)
    try harness.wait(.milliseconds(1))
    #expect((1...9).map { Self.isOnDisk(harness, $0) } == (1...9).map { $0 < 8 })
    #expect(harness.node.log.bytesHeld <= limits.bodyBytes)
  }

  @Test("replication of evicted entries waits for the disk read")
  func replication() throws {
    var harness = try Self.leader()
    try Self.lag(&harness)
    let logRead = try #require(harness.effects.logReads.first)
    #expect(logRead == LogReadRequest(.replication(to: n3), (2...5).map { at(1, $0) }))
    try harness.wait(.milliseconds(1))
    #expect(harness.effects.logReads.isEmpty)
    #expect(!harness.effects.appends.contains { !$0.entries.isEmpty })
    let read = Self.entries(logRead.positions)
    try harness.step(.readBack(logRead, read))
    #expect(harness.effects.appends.map(\.previous) == [at(0, 1), at(1, 5)])
    #expect(harness.effects.appends.first?.entries == read)
    #expect(harness.effects.appends.last?.entries.map(\.position) == [at(1, 6)])
  }

  @Test("each chunk is read after the previous one was sent")
  func chunks() throws {
    var harness = try Self.leader(readBytes: 1)
    try Self.lag(&harness)
    for index in 2...5 as ClosedRange<UInt64> {
      let logRead = try #require(harness.effects.logReads.first)
      #expect(logRead.positions == [at(1, index)])
      try harness.step(.readBack(logRead, Self.entries(logRead.positions)))
      #expect(harness.effects.appends.first?.entries.map(\.position) == [at(1, index)])
    }
    #expect(harness.effects.logReads.isEmpty)
  }

  @Test("a reading with a gap counts up to the gap")
  func gap() throws {
    var harness = try Self.leader()
    try Self.lag(&harness)
    let logRead = try #require(harness.effects.logReads.first)
    try harness.step(.readBack(logRead, Self.entries([at(1, 2), at(1, 4), at(1, 5)])))
    #expect(harness.effects.appends.map { $0.entries.map(\.position) } == [[at(1, 2)]])
    #expect(harness.effects.logReads.map(\.positions) == [(3...5).map { at(1, $0) }])
  }

  @Test("unreadable entries trigger an immediate snapshot that covers them")
  func lost() throws {
    var harness = try Self.leader()
    try Self.lag(&harness)
    let logRead = try #require(harness.effects.logReads.first)
    try harness.step(.readBack(logRead, []))
    #expect(harness.effects.snapshotWanted)
    #expect(harness.effects.snapshotSends.isEmpty)
    try harness.wait(.milliseconds(50))
    #expect(!harness.effects.snapshotWanted && harness.effects.logReads.isEmpty)
    let membership = try #require(harness.node.membership)
    try harness.step(.snapshotTaken(Self.snapshot(6, membership)))
    #expect(harness.effects.snapshotSends.map(\.to) == [n3])
  }

  @Test("no snapshot is wanted where the newest one covers what cannot be read")
  func covered() throws {
    var harness = try Self.leader()
    let membership = try #require(harness.node.membership)
    try harness.step(.snapshotTaken(Self.snapshot(6, membership)))
    try Self.lag(&harness)
    let logRead = try #require(harness.effects.logReads.first)
    try harness.step(.readBack(logRead, []))
    #expect(!harness.effects.snapshotWanted)
    #expect(harness.effects.snapshotSends.map(\.to) == [n3])
  }

  @Test("a follower without a state gets the existing snapshot, and the read is retried")
  func needsState() throws {
    var harness = try Self.leader()
    let membership = try #require(harness.node.membership)
    try harness.step(.snapshotTaken(Self.snapshot(3, membership)))
    try harness.accept(at(1, 4), from: n3)
    let logRead = try #require(harness.effects.logReads.first)
    try harness.step(.readBack(logRead, []))
    #expect(harness.effects.snapshotWanted && harness.effects.snapshotSends.isEmpty)
    guard case .leader(let leadership) = harness.node.role else { throw TestViolation("no leader") }
    let reply = HeartbeatReply(
      round: leadership.rounds.newest, mark: nil, applied: .zero, needsState: true)
    try harness.receive(.heartbeatReply(reply), from: n3, term: 1)
    #expect(harness.effects.snapshotSends.map(\.snapshot.position) == [at(1, 3)])
    try harness.wait(.milliseconds(1))
    #expect(harness.effects.logReads.map(\.purpose) == [.replication(to: n3)])
  }

  @Test("a follower whose log starts after the snapshot gets a newer snapshot")
  func newerSnapshot() throws {
    var harness = try Self.leader()
    let membership = try #require(harness.node.membership)
    try harness.step(.snapshotTaken(Self.snapshot(3, membership)))
    try harness.accept(at(1, 6), from: n3)
    var wanted = false
    for _ in 0..<40 where !wanted {
      guard case .leader(let leadership) = harness.node.role else {
        throw TestViolation("no leader")
      }
      for peer in [n2, n3] {
        let reply = HeartbeatReply(
          round: leadership.rounds.newest, mark: nil, applied: .zero, needsState: peer == n3)
        try harness.receive(.heartbeatReply(reply), from: peer, term: 1)
      }
      try harness.wait(.milliseconds(50))
      wanted = harness.effects.snapshotWanted
    }
    #expect(wanted)
  }

  @Test("a disk that failed once is asked again after a while")
  func retries() throws {
    var harness = try Self.leader()
    try Self.lag(&harness)
    let logRead = try #require(harness.effects.logReads.first)
    try harness.step(.readBack(logRead, []))
    var issued: [LogReadRequest] = []
    for _ in 0..<14 {
      try harness.wait(.milliseconds(50))
      issued += harness.effects.logReads
      let round = harness.effects.heartbeats.first?.round ?? 0
      let reply = HeartbeatReply(round: round, mark: nil, applied: .zero)
      try harness.receive(.heartbeatReply(reply), from: n2, term: 1)
      issued += harness.effects.logReads
    }
    #expect(issued == [logRead])
  }

  @Test("an obsolete read result is ignored")
  func late() throws {
    var harness = try Self.leader()
    try Self.lag(&harness)
    let logRead = try #require(harness.effects.logReads.first)
    let other = LogReadRequest(.replication(to: n3), [at(1, 3)])
    try harness.step(.readBack(other, Self.entries([at(1, 3)])))
    #expect(!harness.effects.appends.contains { !$0.entries.isEmpty })
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), from: n2, term: 2)
    try harness.step(.readBack(logRead, Self.entries(logRead.positions)))
    #expect(harness.effects.allMessages.isEmpty)
  }

  @Test("pitfall 67: evicted entries are read for a repair, never reported absent")
  func repair() throws {
    var harness = try Self.leader()
    // With no live leader, this node is allowed to report entries as absent.
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), from: n2, term: 2)
    harness.now = harness.now + .seconds(2)
    let wanted = [at(1, 2), at(1, 4)]
    try harness.receive(.repairRequest(RepairRequest(wanted: wanted)), from: n3, term: 1)
    #expect(harness.effects.repairReplies.isEmpty)
    let logRead = LogReadRequest(.repair(of: n3), wanted)
    #expect(harness.effects.logReads == [logRead])
    try harness.step(.readBack(logRead, Self.entries([at(1, 4)])))
    #expect(harness.effects.repairReplies.map(\.absent) == [[]])
    #expect(harness.effects.repairReplies.map { $0.entries.map(\.position) } == [[at(1, 4)]])
    try harness.step(.readBack(logRead, []))
    #expect(harness.effects.repairReplies.isEmpty)
    // A request for the same index in another term needs no disk read.
    try harness.receive(.repairRequest(RepairRequest(wanted: [at(0, 4)])), from: n3, term: 1)
    #expect(harness.effects.logReads.isEmpty)
  }

  @Test("one reading for the repair of a member is under way at a time")
  func repairOnce() throws {
    var harness = try Self.leader()
    let request = Message.repairRequest(RepairRequest(wanted: [at(1, 2)]))
    try harness.receive(request, from: n3, term: 1)
    let logRead = try #require(harness.effects.logReads.first)
    try harness.receive(request, from: n3, term: 1)
    #expect(harness.effects.logReads.isEmpty)
    try harness.receive(request, from: n2, term: 1)
    #expect(harness.effects.logReads.map(\.purpose) == [.repair(of: n2)])
    try harness.step(.readBack(logRead, []))
    try harness.receive(request, from: n3, term: 1)
    #expect(harness.effects.logReads == [logRead])
  }

  @Test("a corrupt entry is fetched from a peer known to have it, and rewritten")
  func corruptOnLeader() throws {
    var harness = try Self.leader()
    // Two corrupt records in one step. The second includes an entry that is still in memory and one
    // from another term.
    let inputs: [Input] = [.corrupted([at(1, 3)]), .corrupted([at(1, 5), at(1, 6), at(0, 4)])]
    harness.effects = harness.node.step(inputs, at: harness.now)
    #expect(harness.effects.repairRequests.map(\.wanted) == [[at(1, 3), at(1, 5)]])
    #expect(harness.effects.allMessages.map(\.to) == [n2])
    // The reply is partial, and its unrequested entry is ignored.
    let repaired = Self.entries([at(1, 3)])
    let response = Message.repairReply(
      RepairReply(entries: repaired + Self.entries([at(1, 4)]), absent: []))
    try harness.receive(response, from: n2, term: 1)
    #expect(harness.effects.restored == repaired)
    #expect(harness.effects.repairRequests.map(\.wanted) == [[at(1, 5)]])
    try harness.receive(response, from: n2, term: 1)
    #expect(harness.effects.restored.isEmpty && harness.effects.repairRequests.isEmpty)
  }

  @Test("a follower requests corrupt entries only from its leader, and retries")
  func corruptOnFollower() throws {
    var harness = try Self.replaying(from: 6)
    try harness.step(.corrupted([at(1, 4)]))
    #expect(harness.effects.allMessages.filter(\.isRepairRequest).map(\.to) == [n2])
    var issued = 0
    for _ in 0..<100 {
      harness.now = harness.now + .milliseconds(100)
      try harness.receive(.heartbeat(Heartbeat(round: 1, commit: LogIndex(6))), from: n2, term: 1)
      issued += harness.effects.repairRequests.count
    }
    #expect(issued == 1)
    // Requests stop once a snapshot covers the corrupt entry.
    let membership = try #require(harness.node.membership)
    try harness.step(.snapshotTaken(Self.snapshot(6, membership)))
    harness.now = harness.now + .seconds(60)
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: LogIndex(6))), from: n2, term: 1)
    #expect(harness.effects.repairRequests.isEmpty)
  }

  private static func snapshot(_ index: UInt64, _ membership: Membership) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: at(1, index), logTime: .zero, membership: membership,
      cluster: ClusterID(7, epoch: 1), stateHash: 0)
  }

  /// A follower whose diverged state was replaced by the leader's snapshot at `index`, after
  /// entries 2...5 were evicted from memory.
  private static func replaying(
    from index: UInt64 = 3, _ change: (inout Limits) -> Void = { _ in }
  ) throws -> SingleNodeHarness {
    var limits = Limits()
    change(&limits)
    limits.bodyBytes = 0
    limits.tailBytes = 0
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.append(SingleNodeHarness.entries(1, 2...6), after: at(0, 1), commit: 6, term: 1)
    try harness.completeWrites(harness.effects)
    guard index < 6 else { return harness }
    try harness.step(.applied(LogIndex(6), mark: StateChecksum(index: LogIndex(6), hash: 1)))
    harness.node.compare(with: StateChecksum(index: LogIndex(6), hash: 2))
    #expect(!harness.node.isStateValid)
    let membership = try #require(harness.node.membership)
    try harness.step(.snapshotReceived(Self.snapshot(index, membership)))
    return harness
  }

  @Test("after installing an older snapshot, entries replay from disk, then from memory")
  func application() throws {
    var harness = try Self.replaying()
    let logRead = try #require(harness.effects.logReads.first)
    #expect(logRead == LogReadRequest(.application, [at(1, 4), at(1, 5)]))
    #expect(harness.effects.committed.isEmpty)
    try harness.wait(.milliseconds(1))
    #expect(harness.effects.logReads.isEmpty && harness.effects.committed.isEmpty)
    try harness.step(.readBack(logRead, SingleNodeHarness.entries(1, 4...5)))
    #expect(harness.effects.committed == SingleNodeHarness.entries(1, 4...6))
    try harness.step(.readBack(logRead, SingleNodeHarness.entries(1, 4...5)))
    #expect(harness.effects.committed.isEmpty)
  }

  @Test("an entry that the start left on disk counts as corrupt if it cannot be read")
  func unreadableUnloadedEntry() throws {
    let entries = [SingleNodeHarness.genesis(3)] + SingleNodeHarness.entries(1, 2...3)
    var recovered = RecoveredRaftState(
      ballot: HardState(term: Term(1), vote: nil), incarnation: DiskIncarnation(100),
      snapshot: nil, base: .origin, slots: entries.map(LogSlot.entry))
    recovered.unloadedWeights = [0, UInt32(entries[1].weight)]
    var harness = SingleNodeHarness()
    harness.node = RaftNode(id: n1, settings: .lan, recovered: recovered, seed: 1, at: harness.now)
    var reads = try harness.append([], after: at(1, 3), commit: 3, term: 1).logReads
    reads += try harness.step(.timePassed).logReads
    try harness.step(.readBack(try #require(reads.first), []))
    #expect(harness.node.log.faulty == [LogIndex(2)])
  }

  @Test("the step that applies one read requests the next")
  func severalReads() throws {
    var harness = try Self.replaying { $0.readBackEntries = 1 }
    let first = try #require(harness.effects.logReads.first)
    #expect(first.positions == [at(1, 4)])
    try harness.step(.readBack(first, SingleNodeHarness.entries(1, 4...4)))
    #expect(harness.effects.committed == SingleNodeHarness.entries(1, 4...4))
    let second = try #require(harness.effects.logReads.first)
    #expect(second.positions == [at(1, 5)])
    try harness.step(.readBack(second, SingleNodeHarness.entries(1, 5...5)))
    #expect(
      harness.effects.committed == SingleNodeHarness.entries(1, 5...6)
        && harness.effects.logReads.isEmpty)
  }

  @Test("a newer snapshot in the same step discards the read result")
  func overtaken() throws {
    var harness = try Self.replaying()
    let logRead = try #require(harness.effects.logReads.first)
    let membership = try #require(harness.node.membership)
    let inputs: [Input] = [
      .readBack(logRead, SingleNodeHarness.entries(1, 4...5)),
      .snapshotReceived(Self.snapshot(9, membership)),
    ]
    harness.effects = harness.node.step(inputs, at: harness.now)
    #expect(harness.effects.install?.position == at(1, 9))
    #expect(harness.effects.committed.isEmpty)
  }

  @Test("unreadable entries are repaired from the leader, then read and applied")
  func unreadable() throws {
    var harness = try Self.replaying()
    let logRead = try #require(harness.effects.logReads.first)
    try harness.step(.readBack(logRead, SingleNodeHarness.entries(1, 5...5)))
    #expect(harness.node.isStateValid && harness.effects.committed.isEmpty)
    #expect(harness.effects.repairRequests.map(\.wanted) == [[at(1, 4), at(1, 5)]])
    let reply = RepairReply(entries: SingleNodeHarness.entries(1, 4...5), absent: [])
    try harness.receive(.repairReply(reply), from: n2, term: 1)
    #expect(harness.effects.restored == SingleNodeHarness.entries(1, 4...5))
    harness.now = harness.now + .seconds(1)
    try harness.receive(.heartbeat(Heartbeat(round: 3, commit: LogIndex(6))), from: n2, term: 1)
    #expect(harness.effects.logReads == [logRead])
    try harness.step(.readBack(logRead, SingleNodeHarness.entries(1, 4...5)))
    #expect(harness.effects.committed == SingleNodeHarness.entries(1, 4...6))
  }
}

extension Envelope {
  fileprivate var isRepairRequest: Bool {
    if case .repairRequest = message { true } else { false }
  }
}
