import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("In-sync voters")
struct InSyncVoterTests {
  /// A leader with two fully replicated followers.
  private static func leader() throws -> SingleNodeHarness {
    var harness = SingleNodeHarness()
    try harness.becomeLeaderAndCommit()
    try harness.accept(harness.node.log.last, from: n3)
    try acknowledge(&harness, [n2, n3])
    return harness
  }

  /// Makes `peers` acknowledge the latest heartbeat round.
  private static func acknowledge(
    _ harness: inout SingleNodeHarness, _ peers: [NodeID], needsState: Bool = false
  ) throws {
    guard case .leader(let leadership) = harness.node.role else { throw TestViolation("no leader") }
    for peer in peers {
      let reply = HeartbeatReply(
        round: leadership.rounds.newest, mark: nil, applied: .zero, needsState: needsState)
      try harness.receive(.heartbeatReply(reply), from: peer, term: 1)
    }
  }

  /// Advances time by `span` while `peers` acknowledge every heartbeat.
  private static func advance(
    _ harness: inout SingleNodeHarness, _ span: TimeSpan, _ peers: [NodeID]
  ) throws {
    let end = harness.now + span
    while harness.now < end {
      try harness.wait(.milliseconds(50))
      try acknowledge(&harness, peers)
    }
  }

  @Test("fully replicated voters are in sync")
  func all() throws {
    let harness = try Self.leader()
    #expect(harness.node.votersInStep == [n1, n2, n3])
    #expect(harness.node.spareVoters == 1)
  }

  @Test("a voter is not in sync until it acknowledges an entry of this term")
  func newTerm() throws {
    var harness = SingleNodeHarness()
    try harness.completeWrites(try harness.becomeLeader())
    try Self.acknowledge(&harness, [n2, n3])
    #expect(harness.node.votersInStep == [n1])
    #expect(harness.node.spareVoters == 0)
  }

  @Test("a responsive but stalled voter is not in sync")
  func stalled() throws {
    var harness = try Self.leader()
    try harness.completeWrites(try harness.propose("x"))
    try harness.accept(at(1, 3), from: n2)
    #expect(harness.node.votersInStep == [n1, n2, n3])
    try Self.advance(&harness, .milliseconds(700), [n2, n3])
    #expect(harness.node.votersInStep == [n1, n2])
    #expect(harness.node.spareVoters == 0)
    try harness.accept(at(1, 3), from: n3)
    #expect(harness.node.votersInStep == [n1, n2, n3])
  }

  @Test("a voter that lags by less than an election timeout is in sync")
  func lags() throws {
    var harness = try Self.leader()
    for index in UInt64(3)...40 {
      try harness.completeWrites(try harness.propose("x"))
      try harness.accept(at(1, index), from: n2)
      if index > 5 { try harness.accept(at(1, index - 3), from: n3) }
      try Self.advance(&harness, .milliseconds(50), [n2, n3])
      #expect(harness.node.votersInStep == [n1, n2, n3])
    }
  }

  @Test("an unresponsive voter, or one without a valid state, is not in sync")
  func unavailable() throws {
    var harness = try Self.leader()
    try Self.advance(&harness, .milliseconds(700), [n2])
    #expect(harness.node.votersInStep == [n1, n2])
    try Self.acknowledge(&harness, [n3])
    #expect(harness.node.votersInStep == [n1, n2, n3])
    try Self.acknowledge(&harness, [n3], needsState: true)
    #expect(harness.node.votersInStep == [n1, n2])
  }

  @Test("a follower reports no in-sync voters")
  func follower() throws {
    var harness = SingleNodeHarness()
    try harness.append([], after: at(0, 1), term: 1)
    #expect(harness.node.votersInStep.isEmpty && harness.node.spareVoters == 0)
  }

  @Test("a learner stops naming a leader that has fallen silent")
  func learner() throws {
    var cluster = RaftTestCluster(3, learners: 1)
    let leader = try cluster.elect()
    try cluster.run(for: .milliseconds(200))
    #expect(cluster[n4].leader == leader)
    for id in cluster.ids where id != n4 { try cluster.crash(id) }
    try cluster.run(for: .seconds(1))
    #expect(cluster[n4].leader == nil)
    #expect(cluster[n4].nextDeadline == .distantFuture)
  }
}
