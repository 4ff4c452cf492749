import AddressOwnership
import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import RaftCore
import RaftTypes
import TestTraits
import Testing

@testable import Replica

@Suite("Service addresses in a cluster")
struct ServiceAddressTests {
  private let first = ServiceAddressTestCluster.address(101)
  private let second = ServiceAddressTestCluster.address(102)

  private func makeCluster(_ services: ServiceAddress...) -> ServiceAddressTestCluster {
    var cluster = ServiceAddressTestCluster(seed: 1, services)
    let addresses = services.map(\.address)
    #expect(
      cluster.waitUntil(.seconds(2)) { cluster in
        addresses.allSatisfy { cluster.holders($0).count == 1 }
      })
    return cluster
  }

  @Test("each is held by one node, and they are spread")
  func spread() {
    let cluster = makeCluster(
      ServiceAddressTestCluster.service(101), ServiceAddressTestCluster.service(102))
    #expect(cluster.holders(first) != cluster.holders(second))
    #expect(cluster.conflicts.isEmpty)
  }

  @Test("when a holder is killed, another has its address within 100 ms")
  func killed() throws {
    var cluster = makeCluster(
      ServiceAddressTestCluster.service(101), ServiceAddressTestCluster.service(102))
    let leader = try #require(cluster.replicas.leader)
    let address = cluster.holders(first) == [leader] ? second : first
    let holder = try #require(cluster.holders(address).first)
    cluster.kill(holder)
    #expect(cluster.waitUntil(.milliseconds(100)) { $0.holders(address).count == 1 })
    #expect(cluster.holders(address) != [holder] && cluster.conflicts.isEmpty)
  }

  @Test("a silent host loses its address after its sublease, and not before")
  func silent() throws {
    var cluster = makeCluster(
      ServiceAddressTestCluster.service(101), ServiceAddressTestCluster.service(102))
    let leader = try #require(cluster.replicas.leader)
    let address = cluster.holders(first) == [leader] ? second : first
    let holder = try #require(cluster.holders(address).first)
    cluster.kill(holder, withGuard: true)
    cluster.advance(.milliseconds(1000))
    #expect(cluster.holders(address) == [holder])
    #expect(cluster.waitUntil(.seconds(2)) { ![[], [holder]].contains($0.holders(address)) })
    #expect(cluster.conflicts.isEmpty)
  }

  @Test("a change of leaders moves no address")
  func election() throws {
    var cluster = makeCluster(
      ServiceAddressTestCluster.service(101), ServiceAddressTestCluster.service(102))
    let leader = try #require(cluster.replicas.leader)
    for address in [first, second] where cluster.holders(address) == [leader] {
      let other = leader % 3 + 1
      cluster.change(.move(address, to: NodeID(UInt64(other))))
      #expect(cluster.waitUntil(.seconds(1)) { $0.holders(address) == [other] })
    }
    let (moves, before) = (cluster.moves, [cluster.holders(first), cluster.holders(second)])
    cluster.kill(leader, withGuard: true)
    for _ in 0..<60 {
      cluster.advance(.milliseconds(50))
      #expect([cluster.holders(first), cluster.holders(second)] == before)
    }
    #expect(cluster.replicas.leader != nil && cluster.moves == moves)
  }

  @Test("a node that knows a new leader does not wait for the answer of a silent one")
  func switchesToNewLeader() throws {
    var cluster = makeCluster(ServiceAddressTestCluster.service(101))
    let leader = try #require(cluster.replicas.leader)
    let (silent, other) = (NodeID(UInt64(leader)), leader % 3 + 1)
    func waits(_ cluster: ServiceAddressTestCluster) -> Bool {
      cluster.replicas[other].replica.requests.calls.all.contains {
        $0.value.stage == .forwarded(silent)
      }
    }
    cluster.replicas.isolate(leader)
    let hasForwarded = cluster.waitUntil(.seconds(1), waits)
    let knowsAnother = cluster.waitUntil(.seconds(3)) {
      ($0.replicas[other].replica.core.leader ?? silent) != silent
    }
    cluster.advance(.milliseconds(5))
    let stillWaits = waits(cluster)
    #expect(hasForwarded && knowsAnother)
    #expect(!stillWaits)
  }

  @Test("an address that an earlier leader revoked is assigned again")
  func revokedEarlier() throws {
    var cluster = makeCluster(ServiceAddressTestCluster.service(101))
    let holder = try #require(cluster.holders(first).first)
    let entry = cluster.replicas[holder].replica.store.services.entries[first]
    let number = try #require(entry?.hold?.number)
    // The holder's guard is gone, and the margin keeps it from reporting a release in time.
    cluster.replicas.step(holder, .serviceExpiryMargin(.seconds(20)))
    cluster.replicas.step(holder, .service(first, .guardGone))
    cluster.change(.revoke(first, number))
    #expect(cluster.waitUntil(.seconds(3)) { $0.holders(self.first).isEmpty })
    #expect(cluster.waitUntil(.seconds(8)) { $0.holders(self.first).count == 1 })
    #expect(cluster.conflicts.isEmpty)
  }

  @Test("moving an address to its current holder leaves no pending move")
  func movedToItself() throws {
    var cluster = makeCluster(ServiceAddressTestCluster.service(101))
    let holder = try #require(cluster.holders(first).first)
    cluster.change(.move(first, to: NodeID(UInt64(holder))))
    #expect(cluster.replicas[holder].replica.store.services.entries[first]?.requestedHolder == nil)
  }

  @Test("an operator's move and a drained node take milliseconds")
  func planned() throws {
    var cluster = makeCluster(ServiceAddressTestCluster.service(101))
    let holder = try #require(cluster.holders(first).first)
    let other = holder % 3 + 1
    cluster.change(.move(first, to: NodeID(UInt64(other))))
    #expect(cluster.waitUntil(.milliseconds(50)) { $0.holders(self.first) == [other] })
    cluster.change(.drain(NodeID(UInt64(other)), true))
    #expect(
      cluster.waitUntil(.milliseconds(50)) { ![[], [other]].contains($0.holders(self.first)) })
    #expect(cluster.conflicts.isEmpty)
  }

  @Test("an address leaves a node whose service fails, and stays where none works better")
  func health() throws {
    var cluster = makeCluster(ServiceAddressTestCluster.service(101))
    let holder = try #require(cluster.holders(first).first)
    cluster.health[holder] = ServiceHealth(.failing, "503")
    cluster.reportHealth(holder, [first])
    #expect(
      cluster.waitUntil(.milliseconds(50)) { ![[], [holder]].contains($0.holders(self.first)) })
    let next = cluster.holders(first)
    // Fail the holder last, or the address would move to a node that is still healthy.
    for node in (1...3).filter({ next != [$0] }) + next {
      cluster.health[node] = ServiceHealth(.failing, "503")
      cluster.reportHealth(node, [first])
    }
    cluster.advance(.seconds(3))
    #expect(cluster.holders(first) == next && cluster.conflicts.isEmpty)
  }

  @Test("an address that follows a service is held only where that answers")
  func follow() throws {
    var cluster = ServiceAddressTestCluster(seed: 1, [])
    for node in 1...3 { cluster.health[node] = ServiceHealth(.failing, "no primary") }
    cluster.change(.define(ServiceAddressTestCluster.service(101, .follow)))
    cluster.advance(.seconds(1))
    #expect(cluster.holders(first).isEmpty)
    for primary in [2, 3, 1] {
      for node in 1...3 {
        cluster.health[node] = ServiceHealth(node == primary ? .healthy : .failing)
        cluster.reportHealth(node, [first])
      }
      #expect(cluster.waitUntil(.milliseconds(100)) { $0.holders(self.first) == [primary] })
    }
    cluster.health[1] = ServiceHealth(.failing)
    cluster.reportHealth(1, [first])
    #expect(cluster.waitUntil(.milliseconds(50)) { $0.holders(self.first).isEmpty })
  }

  @Test("a pool puts one address of a name on each node, and the rest waits")
  func pool() throws {
    var cluster = makeCluster(
      ServiceAddressTestCluster.service(101, .pool), ServiceAddressTestCluster.service(102, .pool))
    let holder = try #require(cluster.holders(first).first)
    let spare = try #require(
      (1...3).first { cluster.holders(first) != [$0] && cluster.holders(second) != [$0] })
    cluster.kill(holder)
    #expect(cluster.waitUntil(.seconds(1)) { $0.holders(self.first) == [spare] })
    #expect(cluster.holders(second) != [spare])
  }

  @Test("a node without a leader does not busy-loop")
  func sleeps() throws {
    var cluster = makeCluster(
      ServiceAddressTestCluster.service(101), ServiceAddressTestCluster.service(102))
    for node in 1...3 { cluster.replicas.isolate(node) }
    for _ in 0..<20 {
      cluster.advance(.milliseconds(300))
      for node in 1...3 {
        let effects = cluster.replicas.step(node, .timePassed)
        #expect(effects.nextDeadline > cluster.replicas.now)
      }
    }
    #expect(cluster.holders(first).isEmpty && cluster.holders(second).isEmpty)
  }

  @Test("a removed address is let go, and can be added again")
  func removed() {
    var cluster = makeCluster(ServiceAddressTestCluster.service(101))
    cluster.change(.remove(first))
    #expect(cluster.waitUntil(.milliseconds(50)) { $0.holders(self.first).isEmpty })
    cluster.change(.define(ServiceAddressTestCluster.service(101)))
    #expect(cluster.waitUntil(.seconds(1)) { $0.holders(self.first).count == 1 })
    #expect(cluster.conflicts.isEmpty)
  }

  @Test(
    "never two holders, whoever is killed, cut off or frozen, and one again when all is well",
    .optimized,
    arguments: UInt64(1)...TestLength.choose(6, long: 20))
  func neverTwoHolders(seed: UInt64) {
    let services = (101...104).map {
      ServiceAddressTestCluster.service($0, $0 == 104 ? .leader : .spread)
    }
    var cluster = ServiceAddressTestCluster(seed: seed, services)
    cluster.maxGuardDelay = .milliseconds(seed % 3 == 0 ? 400 : 10)
    for _ in 0..<40 {
      let node = Int(cluster.random.below(3)) + 1
      switch cluster.random.below(9) {
      case 0: cluster.kill(node)
      case 1: cluster.kill(node, withGuard: true)
      case 2, 3, 4: for other in 1...3 { cluster.start(other) }
      case 5: cluster.replicas.isolate(node)
      case 6: cluster.replicas.heal()
      case 7:
        cluster.change(.move(ServiceAddressTestCluster.address(101), to: NodeID(UInt64(node))))
      default: cluster.change(.drain(NodeID(UInt64(node)), cluster.random.chance(1, in: 2)))
      }
      cluster.advance(cluster.random.span(from: .milliseconds(5), to: .milliseconds(900)))
    }
    #expect(cluster.conflicts.isEmpty, "\(cluster.conflicts.prefix(3))")
    cluster.replicas.heal()
    cluster.maxGuardDelay = .zero
    for node in 1...3 {
      cluster.start(node)
      cluster.change(.drain(NodeID(UInt64(node)), false))
    }
    let allHeld = cluster.waitUntil(.seconds(20)) { cluster in
      services.allSatisfy { cluster.holders($0.address).count == 1 }
    }
    #expect(allHeld && cluster.conflicts.isEmpty && cluster.moves > 4)
  }
}
