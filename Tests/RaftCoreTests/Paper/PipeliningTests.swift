import BinaryCodec
import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§10.2 Pipelining")
struct PipeliningTests {
  private static func leader(_ change: (inout Limits) -> Void = { _ in }) throws
    -> SingleNodeHarness
  {
    var limits = Limits()
    change(&limits)
    var harness = SingleNodeHarness(settings: .lan.with(limits))
    try harness.becomeLeaderAndCommit()
    try harness.accept(harness.node.log.last, from: n3)
    return harness
  }

  @Test("appends are sent without waiting for replies")
  func ahead() throws {
    var harness = try Self.leader()
    for number in 0..<5 { #expect(try harness.propose("x\(number)").appends.count == 2) }
  }

  @Test("appends leave before the leader's own disk has answered (§10.2.1)")
  func parallel() throws {
    var harness = try Self.leader()
    let effects = try harness.propose("x")
    #expect(effects.messages.count == 2)
    #expect(effects.afterBallot.isEmpty)
  }

  @Test("a quorum of followers commits without the leader's disk (§10.2.1)")
  func withoutOwnDisk() throws {
    var harness = try Self.leader()
    try harness.propose("x")
    try harness.accept(at(1, 3), from: n2)
    #expect(harness.node.commit == LogIndex(2))
    try harness.accept(at(1, 3), from: n3)
    #expect(harness.node.commit == LogIndex(3))
  }

  @Test("the window bounds what is in flight, by count and by bytes")
  func window() throws {
    var byCount = try Self.leader { $0.appendsInFlight = 3 }
    var byBytes = try Self.leader { $0.bytesInFlight = 100 }
    var sent = (count: 0, bytes: 0)
    for number in 0..<20 {
      sent.count += try byCount.propose("x\(number)").appends.count
      sent.bytes += try byBytes.propose("x\(number)").appends.count
    }
    #expect(sent.count == 6)
    #expect(sent.bytes == 6)
    // An acknowledgement reopens the window, and the backlog is sent in one append.
    try byCount.accept(at(1, 3), from: n2)
    #expect(byCount.effects.appends.map(\.entries.count) == [17])
  }

  @Test(
    "catch-up is bounded per step, more tightly for committed entries",
    arguments: [false, true])
  func catchUpBudget(isCommitted: Bool) throws {
    var harness = try Self.leader {
      $0.appendBytes = 100
      $0.turnBytes = 450
      $0.turnBytesBehind = 150
    }
    // n2 acknowledges nothing, so its window fills and a backlog builds up.
    harness.now = harness.now + .milliseconds(1)
    for number in 0..<100 {
      let effects = try harness.propose("entry number \(number)")
      if isCommitted { try harness.completeWrites(effects) }
    }
    if isCommitted { try harness.accept(harness.node.log.last, from: n3) }
    #expect((harness.node.commit == harness.node.log.last.index) == isCommitted)
    try harness.step(.peerReset(n2))
    try harness.accept(at(1, 2), from: n2)
    var received = LogIndex(2)
    var steps = 0
    var maxBytes = 0
    while received < harness.node.log.last.index, steps < 1000 {
      let appends = harness.effects.allMessages.compactMap { envelope -> Append? in
        guard envelope.to == n2, case .append(let append) = envelope.message else { return nil }
        return append
      }
      let bytes = appends.flatMap(\.entries).reduce(0) { $0 + $1.weight }
      maxBytes = max(maxBytes, bytes)
      received = max(received, appends.last?.last.index ?? received)
      steps += 1
      try harness.accept(appends.first?.last ?? at(1, 2), from: n2)
    }
    #expect(received == harness.node.log.last.index)
    #expect(isCommitted ? 100...250 ~= maxBytes : 350...550 ~= maxBytes)
    #expect(steps > 5)
  }

  @Test("a lagging follower is sent entries at twice the log's growth rate")
  func catchesUp() throws {
    var harness = try Self.leader {
      $0.appendBytes = 10_000
      $0.turnBytes = 10_000
      $0.turnBytesBehind = 50
    }
    for number in 0..<40 { try harness.completeWrites(try harness.propose("entry \(number)")) }
    try harness.accept(harness.node.log.last, from: n3)
    try harness.step(.peerReset(n2))
    try harness.accept(at(1, 2), from: n2)
    // A step that appends ten entries sends twice as many.
    let texts = (0..<10).map { "entry \($0)" }
    let proposals = texts.enumerated().map {
      Proposal(ticket: UInt64($0.offset) + 1, payload: .command(Bytes($0.element.utf8)))
    }
    let effects = try harness.step(.propose(proposals, LogTime(milliseconds: 5)))
    let sent = effects.allMessages.compactMap { envelope -> Int? in
      guard envelope.to == n2, case .append(let append) = envelope.message else { return nil }
      return append.entries.count
    }
    #expect(18...22 ~= sent.reduce(0, +), "\(sent)")
    try harness.wait(.milliseconds(1))
    #expect(harness.effects.appends.flatMap(\.entries).count <= 2)
  }

  @Test("the log growth counter resets each step, even when leadership ends")
  func growthResets() throws {
    var harness = try Self.leader()
    let proposal = Proposal(ticket: 1, payload: .command(Bytes("x".utf8)))
    let later = Envelope(
      from: n2, to: n1, term: Term(9),
      message: .append(Append(previous: at(0, 1), entries: [], commit: .zero)))
    _ = harness.node.step(
      [.propose([proposal], LogTime(milliseconds: 5)), .received(later)], at: harness.now)
    #expect(!harness.node.isLeader && harness.node.appendedBytes == 0)
  }

  @Test("one append carries at most its bytes, and always one entry")
  func batches() throws {
    var harness = try Self.leader { $0.appendBytes = 70 }
    let effects = try harness.propose("a", "b", "c", "d", "e")
    #expect(effects.appends.map(\.entries.count) == [2, 2, 1, 2, 2, 1])
    var small = try Self.leader { $0.appendBytes = 1 }
    #expect(try small.propose("a", "b").appends.map(\.entries.count) == [1, 1, 1, 1])
  }

  @Test("what was lost in flight is found out by probing")
  func lost() throws {
    var cluster = RaftTestCluster(3)
    let leader = try cluster.elect()
    try cluster.run(for: .milliseconds(100))
    cluster.network.filter = { envelope in
      if case .append = envelope.message { return .drop }
      return .deliver
    }
    for number in 0..<10 { try cluster.propose("x\(number)", at: leader) }
    try cluster.run(for: .milliseconds(100))
    cluster.network.filter = { _ in .deliver }
    try cluster.run(atMost: .milliseconds(600)) { $0.hasConverged($0.ids) }
    #expect(cluster.leader == leader)
  }

  @Test("a connection that broke is probed at once")
  func reset() throws {
    var harness = try Self.leader()
    try harness.propose("x")
    try harness.step(.peerReset(n2))
    #expect(harness.effects.appends.map(\.previous) == [at(1, 2)])
    #expect(harness.effects.appends.map(\.entries.count) == [1])
  }

  @Test("pitfall 14: a refusal that an accepted append has overtaken resets nothing")
  func overtaken() throws {
    var harness = try Self.leader()
    try harness.propose("x", "y")
    try harness.accept(at(1, 4), from: n2)
    try harness.receive(
      .appendReply(.rejected(previous: at(1, 2), hint: at(0, 1))), from: n2, term: 1)
    guard case .leader(let leadership) = harness.node.role, let progress = leadership.progress[n2]
    else { throw TestViolation("no leader") }
    #expect(progress.match == LogIndex(4))
    guard case .replicating(let pipeline) = progress.flow else {
      throw TestViolation("\(progress.flow)")
    }
    #expect(pipeline.next == LogIndex(5))
  }
}
