import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§6 A membership change never costs the quorum")
struct LiveQuorumTests {
  enum FailureMode: CaseIterable { case crash, silence, hungDisk }

  private var cluster = RaftTestCluster(3, learners: 1)
  private let leader: NodeID
  private let live: NodeID
  private let failed: NodeID

  init() throws {
    let leader = try cluster.elect()
    try cluster.run(for: .milliseconds(200))
    let followers = [n1, n2, n3].filter { $0 != leader }
    (self.leader, live, failed) = (leader, followers[0], followers[1])
  }

  private mutating func inject(_ failure: FailureMode) throws {
    switch failure {
    case .crash: try cluster.crash(failed)
    case .silence: cluster.partition([cluster.ids.filter { $0 != failed }])
    case .hungDisk:
      cluster.servers[failed]?.disk.hangs = true
      try expectProgress("missing on one disk")
    }
  }

  private mutating func expectProgress(_ text: String = "still serves") throws {
    try cluster.propose(text, at: cluster.elect())
    try cluster.run(atMost: .seconds(1)) { $0.hasCommitted(text) }
  }

  private func moved(_ id: NodeID) -> MemberEndpoints {
    MemberEndpoints(id: id, peerAddress: "new\(id.number)", clientAddress: "c\(id.number)")
  }

  @Test(
    "a live voter is not taken away or moved while another has failed, however recently",
    arguments: FailureMode.allCases, 0..<4)
  mutating func rejected(_ failure: FailureMode, _ number: Int) throws {
    let changes: [MembershipChange] = [
      .remove(live), .demote(live), .remove(leader), .move([moved(live)]),
    ]
    try inject(failure)
    let before = cluster[leader].membership
    let requestID = try cluster.change(changes[number], at: leader)
    try cluster.run(for: .seconds(1))
    #expect(cluster.requests.rejectedChanges[requestID] == .wouldLoseQuorum(unavailable: [failed]))
    #expect(cluster[leader].membership == before)
    try expectProgress()
  }

  @Test(
    "the failed voter can be removed, demoted and moved", arguments: FailureMode.allCases, 0..<3)
  mutating func failedVoter(_ failure: FailureMode, _ number: Int) throws {
    let changes: [MembershipChange] = [.remove(failed), .demote(failed), .move([moved(failed)])]
    try inject(failure)
    let before = cluster[leader].membership
    try cluster.change(changes[number], at: leader)
    try cluster.run(for: .milliseconds(100))
    #expect(cluster.isSettled && cluster[leader].membership != before)
    try expectProgress()
  }

  /// Replaces the leader, up to the step that waits for a transfer.
  private mutating func deferReplacement() throws {
    cluster.servers[leader]?.core?.defersOwnRemoval = true
    cluster.addServer(RaftTestCluster.member(5))
    try cluster.change(.replace(leader, with: RaftTestCluster.member(5)), at: leader)
    try cluster.run(atMost: .seconds(2)) { [leader] in $0[leader].successorBeforeRemoval != nil }
  }

  @Test("no change waits for the transfer that precedes the leader's replacement")
  mutating func duringReplacement() throws {
    try deferReplacement()
    let requestID = try cluster.change(.move([moved(live)]), at: leader)
    #expect(cluster.requests.rejectedChanges[requestID] == .changeUnderWay)
  }

  @Test("a failed transfer does not let the leader remove itself at a later request")
  mutating func afterFailedTransfer() throws {
    try deferReplacement()
    cluster.servers[leader]?.core?.transferBeforeRemovalFailed()
    try cluster.change(.demote(leader), at: leader)
    try cluster.run(for: .milliseconds(100))
    #expect(cluster[leader].successorBeforeRemoval != nil)
    #expect(cluster[leader].membership?.voters.contains(leader) == true)
  }

  @Test(
    "a failed transfer does not let the leader remove itself in a later replacement",
    arguments: [true, false])
  mutating func replacementAfterFailedTransfer(failsBeforeCancellation: Bool) throws {
    try deferReplacement()
    if failsBeforeCancellation { cluster.servers[leader]?.core?.transferBeforeRemovalFailed() }
    try cluster.change(.remove(NodeID(5)), at: leader)
    try cluster.run(for: .milliseconds(100))
    cluster.servers[leader]?.core?.transferBeforeRemovalFailed()
    try #require(cluster[leader].isLeader && cluster[leader].membership?.members[NodeID(5)] == nil)
    cluster.addServer(RaftTestCluster.member(6))
    try cluster.change(.replace(leader, with: RaftTestCluster.member(6)), at: leader)
    try cluster.run(for: .seconds(2))
    #expect(cluster[leader].successorBeforeRemoval != nil)
    #expect(cluster[leader].membership?.voters.contains(leader) == true)
  }

  @Test("the leader's replacement goes ahead once its transfer has failed")
  mutating func replacementWithoutTransfer() throws {
    try deferReplacement()
    cluster.servers[leader]?.core?.transferBeforeRemovalFailed()
    try cluster.run(for: .seconds(2))
    #expect(cluster[live].membership?.voters == [live, failed, NodeID(5)].sorted())
  }

  @Test("a cluster with a failed voter can grow, and replace it")
  mutating func growsAndReplaces() throws {
    try inject(.crash)
    try cluster.change(.promote(NodeID(4)), at: leader)
    try cluster.run(for: .seconds(1))
    cluster.addServer(RaftTestCluster.member(5))
    try cluster.change(.replace(failed, with: RaftTestCluster.member(5)), at: leader)
    try cluster.run(for: .seconds(1))
    #expect(cluster[leader].membership?.voters == [leader, live, NodeID(4), NodeID(5)].sorted())
  }

  @Test("the promotion of a learner that has failed waits, blocks nothing, and then goes on")
  mutating func promotionWaits() throws {
    try inject(.crash)
    cluster.partition([[leader, live, NodeID(5)]])
    try cluster.change(.promote(NodeID(4)), at: leader)
    // The learner has every entry, so its log alone would make it appear caught up.
    try cluster.run(for: .seconds(3))
    #expect(cluster[leader].membership?.voters.count == 3)
    try expectProgress()
    cluster.heal()
    try cluster.run(atMost: .seconds(5)) { $0.isSettled }
    #expect(cluster[leader].membership?.isVoter(NodeID(4)) == true)
  }

  @Test("a learner that fails just as it has caught up does not become the second of two voters")
  func caughtUpAndGone() throws {
    var cluster = RaftTestCluster(1, learners: 1)
    let leader = try cluster.elect()
    try cluster.run(for: .milliseconds(200))
    try cluster.change(.promote(n2), at: leader)
    let index = cluster[leader].log.last.index
    try cluster.run(atMost: .seconds(1)) { $0[n2].log.durable == index }
    cluster.network.cut(leader, n2)
    try cluster.run(for: .seconds(2))
    #expect(cluster[leader].isLeader && cluster[leader].membership?.voters == [leader])
  }

  @Test("a change that waits is answered when its leader steps down, and blocks a second one")
  mutating func deposed() throws {
    try inject(.crash)
    let first = try cluster.change(.demote(live), at: leader)
    let second = try cluster.change(.remove(failed), at: leader)
    #expect(cluster.requests.rejectedChanges[second] == .changeUnderWay)
    let heartbeat = Heartbeat(round: 1, commit: .zero, agreed: nil)
    try cluster.deliver(
      .heartbeat(heartbeat), from: live, to: leader, term: cluster[leader].term.next)
    #expect(cluster.requests.rejectedChanges[first] == .notLeader)
  }
}
