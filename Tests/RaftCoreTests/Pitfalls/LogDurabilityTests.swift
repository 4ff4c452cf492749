import BinaryCodec
import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: durability and acknowledgements")
struct LogDurabilityTests {
  @Test("pitfall 2: a vote is sent only once durable, and a crash allows no second vote")
  func voteDurable() throws {
    for reachesDisk in [false, true] {
      var cluster = RaftTestCluster(3)
      try cluster.run(for: .milliseconds(299))
      cluster.now = cluster.now + .milliseconds(1)
      for id in cluster.ids { cluster.servers[id]?.disk.hangs = true }
      let request = VoteRequest(candidacy: Term(1), lastLog: at(0, 1), isTransfer: true)
      try cluster.deliver(.voteRequest(request), from: n2, to: n1, term: Term(1))
      #expect(cluster.servers[n1]?.held.count == 1)
      try cluster.crash(n1, hardStates: reachesDisk ? 1 : 0)
      cluster.start(n1)
      cluster.now = cluster.now + .milliseconds(300)
      try cluster.deliver(.voteRequest(request), from: n3, to: n1, term: Term(1))
      try cluster.resume(n1)
      #expect(cluster[n1].ballot == HardState(term: Term(1), vote: reachesDisk ? n2 : n3))
    }
  }

  @Test("pitfall 4: nothing beyond the disk is acknowledged, whatever is repeated")
  func acknowledgesOnlyDurable() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(1), vote: nil))
    let entries = SingleNodeHarness.entries(1, 2...4)
    try harness.append(entries, after: at(0, 1), term: 1)
    let write = harness.effects.logWrites[0]
    #expect(harness.effects.acknowledged.isEmpty)
    try harness.append(entries, after: at(0, 1), term: 1)
    #expect(harness.effects.acknowledged.isEmpty)
    try harness.append([], after: at(1, 4), commit: 4, term: 1)
    #expect(harness.effects.acknowledged.isEmpty)
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: LogIndex(4))), term: 1)
    #expect(harness.effects.acknowledged.isEmpty)
    try harness.append([], after: at(0, 1), term: 1)
    #expect(harness.effects.acknowledged.allSatisfy { $0 == at(0, 1) })
    try harness.step(.logDurable(write.completion))
    #expect(harness.effects.acknowledged == [at(1, 4)])
  }

  @Test("pitfall 5: a heartbeat or an empty append at an older index removes nothing")
  func olderPrevious() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(1), vote: nil))
    try harness.append(SingleNodeHarness.entries(1, 2...12), after: at(0, 1), term: 1)
    try harness.append([], after: at(1, 9), term: 1)
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: .zero)), term: 1)
    #expect(harness.node.log.last == at(1, 12))
  }

  @Test("pitfall 6: a shorter append of the same term removes nothing")
  func shorter() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(1), vote: nil))
    try harness.append(SingleNodeHarness.entries(1, 2...10), after: at(0, 1), term: 1)
    try harness.append(SingleNodeHarness.entries(1, 5...8), after: at(1, 4), term: 1)
    #expect(harness.node.log.last == at(1, 10))
    #expect(harness.effects.logWrites.isEmpty)
  }

  @Test("pitfall 7: the commit index follows no further than the log was verified")
  func verifiedOnly() throws {
    var harness = SingleNodeHarness(log: Array(repeating: 1, count: 12))
    try harness.append([], after: at(1, 9), commit: 11, term: 2)
    #expect(harness.node.commit == LogIndex(9))
    try harness.receive(.heartbeat(Heartbeat(round: 1, commit: LogIndex(11))), term: 2)
    #expect(harness.node.commit == LogIndex(9))
  }

  @Test("pitfall 8: an append from before the compacted part removes nothing and is accepted")
  func compactedPrevious() throws {
    var limits = Limits()
    limits.tailBytes = 0
    var harness = SingleNodeHarness(log: [1, 1, 1, 1, 1], settings: .lan.with(limits))
    try harness.append([], after: at(1, 6), commit: 5, term: 1)
    let descriptor = SnapshotDescriptor(
      position: at(1, 4), logTime: .zero, membership: try #require(harness.node.membership),
      cluster: ClusterID(7, epoch: 1), stateHash: 0)
    try harness.step(.snapshotTaken(descriptor))
    #expect(harness.node.log.base == at(1, 4))
    try harness.append(SingleNodeHarness.entries(1, 2...3), after: at(0, 1), term: 1)
    #expect(harness.node.log.last == at(1, 6))
    #expect(harness.effects.acknowledged == [at(1, 6)])
    try harness.append(SingleNodeHarness.entries(1, 3...7), after: at(1, 2), term: 1)
    #expect(harness.node.log.last == at(1, 7))
    #expect(
      harness.effects.logWrites.map(\.change) == [.append(SingleNodeHarness.entries(1, 7...7))])
  }

  @Test("pitfall 9: positions compare by term, then by index")
  func comparison() {
    var random = SeededRandom(seed: 9)
    for _ in 0..<2000 {
      let (a, b) = (at(random.below(4), random.below(9)), at(random.below(4), random.below(9)))
      let expected =
        a.term.number * 100 + a.index.number < b.term.number * 100 + b.index.number
      #expect((a < b) == expected)
    }
  }

  @Test("pitfall 12: a node alone applies and acknowledges nothing before its own disk has it")
  func singleNode() throws {
    var cluster = RaftTestCluster(1)
    try cluster.elect()
    cluster.servers[n1]?.disk.hangs = true
    try cluster.propose("x", at: n1)
    try cluster.propose("y", at: n1)
    try cluster.run(for: .seconds(1))
    #expect(cluster.oracle.end == LogIndex(2))
    // Completing the first write must not commit the second.
    try cluster.finishWrite(of: n1)
    #expect(cluster.oracle.end == LogIndex(3))
    try cluster.crash(n1)
    cluster.start(n1)
    try cluster.elect()
    try cluster.propose("z", at: n1)
    try cluster.run(for: .seconds(1))
    #expect(cluster.hasConverged([n1]))
  }

  @Test("pitfall 13: the completion of a replaced entry acknowledges no other (A-B-A)")
  func replacedTwice() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(1), vote: nil))
    // Term 1 appends A, term 2 replaces it by B, term 3 by A's index once more; the disk is slow.
    var writes: [LogWrite] = []
    for (term, leader) in [(UInt64(1), n2), (2, n3), (3, n2)] {
      try harness.append(
        SingleNodeHarness.entries(term, 2...2), after: at(0, 1), from: leader, term: term)
      writes += harness.effects.logWrites
      #expect(harness.effects.acknowledged.isEmpty)
      let hardState = harness.node.ballot
      try harness.step(.ballotDurable(hardState))
    }
    #expect(writes.count == 3)
    for write in writes.dropLast() {
      try harness.step(.logDurable(write.completion))
      #expect(harness.effects.acknowledged.allSatisfy { $0.index < LogIndex(2) })
      #expect(harness.node.log.durable == LogIndex(1))
    }
    try harness.step(.logDurable(writes[2].completion))
    #expect(harness.effects.acknowledged == [at(3, 2)])
  }

  @Test("pitfall 13: a completion from an earlier run is ignored")
  func staleCompletion() throws {
    var harness = SingleNodeHarness(hardState: HardState(term: Term(2), vote: nil))
    try harness.append(SingleNodeHarness.entries(2, 2...2), after: at(0, 1), term: 2)
    try harness.step(.logDurable(LogWriteCompletion(sequence: 1, position: at(1, 2))))
    #expect(harness.node.log.durable == LogIndex(1))
  }

  @Test("what a replacement leaves of an earlier write is durable when that write is")
  func clipped() throws {
    var log = RaftLog(base: .origin, slots: [.entry(SingleNodeHarness.genesis(3))])
    let first = log.append(SingleNodeHarness.entries(1, 2...9))
    let second = log.replace(with: SingleNodeHarness.entries(2, 5...6))
    log.completed(first.completion)
    #expect(log.durable == LogIndex(4))
    log.completed(second.completion)
    #expect(log.durable == LogIndex(6))
  }

  @Test("one completion covers all earlier writes, including repairs")
  func covers() throws {
    var log = RaftLog(
      base: .origin,
      slots: [
        .entry(SingleNodeHarness.genesis(3)), .faulty(at(1, 2)),
        .entry(SingleNodeHarness.entry(1, 3)),
      ])
    #expect(log.durable == LogIndex(1))
    _ = log.append(SingleNodeHarness.entries(1, 4...6))
    let fill = log.fill(SingleNodeHarness.entries(1, 2...2))
    #expect(log.durable == LogIndex(1))
    log.completed(fill.completion)
    #expect(log.durable == LogIndex(6))
  }

  @Test("pitfall 15: a commit index that came before the disk's answer needs no further traffic")
  func lateFlush() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    cluster.servers[leader]?.disk.hangs = true
    let follower = try #require(cluster.ids.first { $0 != leader })
    let other = try #require(cluster.ids.last { $0 != leader })
    try cluster.crash(other)
    cluster.servers[follower]?.disk.hangs = true
    try cluster.propose("x", at: leader)
    try cluster.run(for: .milliseconds(100))
    let before = cluster[leader].commit
    try cluster.resume(follower)
    try cluster.resume(leader)
    try cluster.settle()
    #expect(cluster[leader].commit == before.next)
    try cluster.run(for: .milliseconds(60))
    #expect(cluster[follower].commit == before.next)
  }
}
