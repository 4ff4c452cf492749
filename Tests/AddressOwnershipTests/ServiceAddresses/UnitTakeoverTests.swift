import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("Taking over a managed unit")
struct UnitTakeoverTests {
  private func makeLeader(nodes: [UInt64] = [1, 2]) -> SchedulerHarness {
    SchedulerHarness {
      ($0.options.unit, $0.nodes) = (SchedulerHarness.unit, nodes.map { NodeID($0) })
    }
  }

  @Test(
    "the first takeover waits for every live node, listed or not",
    arguments: [SchedulerHarness.survivors, ServiceHealth(.unknown, "no guard")])
  func unconfirmed(health: ServiceHealth) {
    var leader = makeLeader()
    leader.health[3] = health
    leader.run(seconds: 20)
    #expect(leader.holder == nil && leader.condition.problem.contains("node 3"))
    leader.health[3] = ServiceHealth(.healthy)
    leader.run(seconds: 1)
    #expect(leader.holder == 1)
  }

  @Test("silence confirms nothing, until the node is left out")
  func silent() {
    var leader = makeLeader(nodes: [])
    leader.powerOff(2)
    #expect(leader.condition.problem.contains("node 2"))
    leader.run(seconds: 20)
    #expect(leader.holder == nil && leader.condition.problem.contains("--nodes"))
    leader.entries[0].service.nodes = [NodeID(1), NodeID(3)]
    leader.commit()
    leader.run(seconds: 1)
    #expect(leader.holder == 1)
  }

  @Test(
    "survivors block a failover, also across their node's restart")
  func survivors() {
    var leader = makeLeader()
    leader.run(seconds: 2)
    leader.health[3] = SchedulerHarness.survivors
    leader.entries[0].requestedHolder = NodeID(2)
    leader.run(seconds: 2)
    #expect(leader.condition.state == .serving && leader.condition.standbys.isEmpty)
    leader.powerOff(1)
    leader.run(seconds: 20)
    #expect(
      leader.condition.state == .down && leader.condition.problem.contains("2 processes left"))
    leader.editReport = { node, report in if node == 3 { report.runID = 2 } }
    leader.health[3] = ServiceHealth(.unknown, "starting")
    leader.run(seconds: 2)
    #expect(leader.holder != 2)
    leader.health[3] = ServiceHealth(.healthy)
    leader.run(seconds: 1)
    #expect(leader.holder == 2)
  }

  @Test("a failover waits for the old holder's unit to stop")
  func stopTimeout() {
    var leader = makeLeader()
    leader.run(seconds: 2)
    leader.powerOff(1)
    // The lease lasts 1.8 s, and the unit may then take 3 s to stop.
    leader.run(seconds: 4)
    #expect(leader.holder == 1)
    leader.run(seconds: 2)
    #expect(leader.holder == 2)
  }

  @Test("an unknown standby does not block a later failover")
  func unknownStandby() {
    var leader = makeLeader(nodes: [])
    leader.run(seconds: 2)
    leader.health[2] = ServiceHealth(.unknown, "no guard")
    leader.powerOff(1)
    leader.run(seconds: 6)
    #expect(leader.holder == 3)
  }

  @Test("a new leader waits for the nodes that it has not heard from, but not for ever")
  func newLeader() {
    var leader = makeLeader()
    leader.run(seconds: 1)
    leader.scheduler.becomeLeader(Term(2), at: leader.now)
    (leader.health[3], leader.entries[0].requestedHolder) = (nil, NodeID(2))
    leader.run(seconds: 1)
    #expect(leader.holder == 1)
    leader.run(seconds: 2)
    #expect(leader.holder == 2)
  }

  @Test("a report on an earlier definition confirms nothing", arguments: [true, false])
  func redefined(isRemovedFirst: Bool) {
    var leader = isRemovedFirst ? makeLeader() : SchedulerHarness()
    leader.run(seconds: 3)
    if isRemovedFirst { leader.entries = [ServiceAddressEntry(leader.entries[0].service)] }
    leader.entries[0].service.options.unit = SchedulerHarness.unit
    leader.entries[0].hold?.isRevoked = true
    leader.commit()
    leader.editReport = { node, report in if node == 2 { report.appliedIndex = LogIndex(11) } }
    leader.run(seconds: 10)
    #expect(leader.condition.problem.hasPrefix("has no holder: waiting for node 2"))
    leader.editReport = { _, _ in }
    leader.run(seconds: 1)
    #expect(leader.condition.state == .serving)
  }
}
