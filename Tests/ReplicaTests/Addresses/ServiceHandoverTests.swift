import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Planned moves of service addresses")
struct ServiceHandoverTests {
  private typealias Cluster = ServiceAddressTestCluster

  /// A cluster in which one node holds every address.
  private struct Scenario {
    var cluster: Cluster
    let holder: Int
    let addresses: [IPAddress]

    init(
      leads: Bool, count: UInt8 = 1,
      configure: (inout ServiceAddress) -> Void = { _ in }
    ) throws {
      cluster = Cluster(seed: 1, [])
      let leader = try #require(cluster.replicas.leader)
      let holder = leads ? leader : leader % 3 + 1
      (self.holder, addresses) = (holder, (1...count).map(Cluster.address))
      for address in addresses {
        var service = ServiceAddress(address, name: "s\(address.bytes[3])", policy: .spread)
        service.nodes = (0..<3).map { NodeID(UInt64((holder - 1 + $0) % 3 + 1)) }
        configure(&service)
        cluster.change(.define(service))
      }
      cluster.advance(.seconds(3))
      try #require(addresses.allSatisfy { cluster.holders($0) == [holder] })
    }

    /// Runs until every address has moved, which each must do once. The hosts act every 5 ms, and a
    /// wait for a heartbeat or a periodic report would take up to 50 or 225 ms.
    mutating func expectPromptMove() {
      let moves = cluster.moves
      var pauses: [IPAddress: Int] = [:]
      for _ in 0..<200 {
        cluster.advance(.milliseconds(5))
        let down = addresses.filter { cluster.holders($0).isEmpty }
        #expect(down.count <= 16)
        for address in down { pauses[address, default: 0] += 5 }
        guard cluster.replicas[holder].hasStopped, cluster.replicas[holder].isUp else { continue }
        #expect(cluster.replicas[holder].replica.heldServiceAddresses.isEmpty)
        cluster.kill(holder)
      }
      #expect(pauses.values.max() ?? 0 <= 20)
      #expect(addresses.allSatisfy { ![[], [holder]].contains(cluster.holders($0)) })
      #expect(cluster.moves == moves + addresses.count && cluster.conflicts.isEmpty)
    }

    mutating func stops(_ nodes: [Int], within span: TimeSpan) -> Bool {
      for node in nodes { cluster.replicas.step(node, .stop) }
      return cluster.waitUntil(span) { now in nodes.allSatisfy { now.replicas[$0].hasStopped } }
    }
  }

  @Test(
    "a stopping holder hands over first, which counts as no failure",
    arguments: [false, true])
  func stop(leads: Bool) throws {
    var scenario = try Scenario(leads: leads, count: 30)
    scenario.cluster.replicas.step(scenario.holder, .stop)
    scenario.expectPromptMove()
    let replicas = scenario.cluster.replicas
    #expect(!replicas[scenario.holder].isUp)
    let table = replicas[try #require(replicas.leader)].replica.state.store.services
    #expect(table.entries.values.allSatisfy { $0.hold?.reason == .requested })
  }

  @Test("a stopping leader hands over after a slow drain of the VIP")
  func slowDrain() throws {
    var scenario = try Scenario(leads: true) { $0.policy = .leader }
    scenario.cluster.replicas.completesDrains = false
    scenario.cluster.replicas.step(scenario.holder, .stop)
    scenario.cluster.advance(.milliseconds(1300))
    #expect(scenario.cluster.holders(Cluster.address(1)) == [scenario.holder])
    scenario.cluster.replicas.completesDrains = true
    scenario.cluster.replicas.step(scenario.holder, .addressDrained)
    scenario.expectPromptMove()
  }

  @Test("a move that waits in the log is not proposed again")
  func slowCommit() throws {
    var scenario = try Scenario(leads: true)
    let leader = scenario.holder
    let followers = (1...3).filter { $0 != leader }
    for node in followers { scenario.cluster.replicas[node].storage.syncTime = .milliseconds(1500) }
    let before = scenario.cluster.replicas[leader].replica.core.log.last.index.number
    scenario.cluster.change(.move(Cluster.address(1), to: NodeID(UInt64(followers[0]))))
    scenario.cluster.advance(.milliseconds(2900))
    // The request, and the recall that the leader proposed once that was committed.
    #expect(scenario.cluster.replicas[leader].replica.core.log.last.index.number == before + 2)
  }

  @Test("an address that follows a stopping leader moves once")
  func followsLeader() throws {
    var scenario = try Scenario(leads: true) {
      $0.policy = .leader
      $0.nodes.sort { $0.number > $1.number }
    }
    scenario.cluster.replicas.step(scenario.holder, .stop)
    scenario.expectPromptMove()
    let events = scenario.cluster.replicas[scenario.holder].events
    #expect(events.contains(.transfersLeadership(reason: "the node is stopping")))
  }

  @Test("a leader that gives way along with its address stays until the others have committed")
  func followsLeaderBesideSlowDisk() throws {
    var scenario = try Scenario(leads: true) { $0.policy = .leader }
    let leader = scenario.holder
    let slow = leader == 3 ? 2 : 3
    let term = scenario.cluster.replicas[leader].replica.core.term
    scenario.cluster.replicas[slow].storage.syncTime = .milliseconds(500)
    #expect(scenario.stops([leader], within: .seconds(5)) == true)
    #expect(scenario.cluster.replicas[slow].storage.last.term > term)
  }

  @Test("a drain or a requested move waits for no timer", arguments: [false, true], [false, true])
  func requested(leads: Bool, drains: Bool) throws {
    var scenario = try Scenario(leads: leads)
    let holder = UInt64(scenario.holder)
    scenario.cluster.change(
      drains ? .drain(NodeID(holder), true) : .move(Cluster.address(1), to: NodeID(holder % 3 + 1)))
    scenario.expectPromptMove()
  }

  @Test("a unit does not wait for the plain addresses")
  func unitFirst() throws {
    let last = Cluster.address(20)
    var scenario = try Scenario(leads: false, count: 20) {
      if $0.address == last { $0.options.unit = ManagedSystemdUnit("db.service", stopSeconds: 2) }
    }
    scenario.cluster.replicas.step(scenario.holder, .stop)
    scenario.cluster.replicas.advance(.milliseconds(20))
    let table = scenario.cluster.replicas[scenario.holder].replica.state.store.services
    let readBack = table.entries.filter { $1.hold?.isRevoked == true }.map(\.0)
    #expect(readBack == (1...8).map(Cluster.address) + [last])
  }

  @Test("a stop waits for a slow release")
  func slowRelease() throws {
    var scenario = try Scenario(leads: false) {
      $0.options.unit = ManagedSystemdUnit("db.service", stopSeconds: 30)
    }
    scenario.cluster.replicas.step(scenario.holder, .stop)
    // The hosts do not run, so the release stays unconfirmed.
    for _ in 0..<1000 { scenario.cluster.replicas.advance(.milliseconds(20)) }
    #expect(!scenario.cluster.replicas[scenario.holder].hasStopped)
    let hasStopped = scenario.stops([scenario.holder], within: .milliseconds(100))
    #expect(hasStopped)
  }

  @Test("without a successor, a holder serves to the end and stops soon", arguments: [false, true])
  func noSuccessor(leads: Bool) throws {
    var scenario = try Scenario(leads: leads) { $0.nodes.removeLast(2) }
    let hasStopped = scenario.stops([scenario.holder], within: .milliseconds(1300))
    #expect(hasStopped && scenario.cluster.holders(Cluster.address(1)) == [scenario.holder])
  }

  @Test(
    "a stop ends with the leases if the other nodes go", arguments: [false, true], [false, true])
  func noQuorum(leads: Bool, othersCrash: Bool) throws {
    var scenario = try Scenario(leads: leads)
    for node in 1...3 where othersCrash && node != scenario.holder { scenario.cluster.kill(node) }
    let stopping = othersCrash ? [scenario.holder] : [1, 2, 3]
    let hasStopped = scenario.stops(stopping, within: .seconds(2))
    #expect(hasStopped)
  }
}
