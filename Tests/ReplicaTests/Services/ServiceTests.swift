import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import RaftCore
import RaftTypes
import TestTraits
import Testing
import VirtualIP

@testable import Replica

@Suite("Service addresses in a cluster")
struct ServiceTests {
  private let first = ServiceWorld.address(101)
  private let second = ServiceWorld.address(102)

  private func world(_ services: ServiceAddress...) -> ServiceWorld {
    var world = ServiceWorld(seed: 1, services)
    let addresses = services.map(\.address)
    #expect(
      world.until(.seconds(2)) { world in
        addresses.allSatisfy { world.holders($0).count == 1 }
      })
    return world
  }

  @Test("each is held by one node, and they are spread")
  func spread() {
    let world = world(ServiceWorld.service(101), ServiceWorld.service(102))
    #expect(world.holders(first) != world.holders(second))
    #expect(world.conflicts.isEmpty)
  }

  @Test("when a holder is killed, another has its address within 100 ms")
  func killed() throws {
    var world = world(ServiceWorld.service(101), ServiceWorld.service(102))
    let leader = try #require(world.trio.leader)
    let address = world.holders(first) == [leader] ? second : first
    let holder = try #require(world.holders(address).first)
    world.kill(holder)
    #expect(world.until(.milliseconds(100)) { $0.holders(address).count == 1 })
    #expect(world.holders(address) != [holder] && world.conflicts.isEmpty)
  }

  @Test("a silent host loses its address after its sublease, and not before")
  func silent() throws {
    var world = world(ServiceWorld.service(101), ServiceWorld.service(102))
    let leader = try #require(world.trio.leader)
    let address = world.holders(first) == [leader] ? second : first
    let holder = try #require(world.holders(address).first)
    world.kill(holder, withGuard: true)
    world.pass(.milliseconds(1000))
    #expect(world.holders(address) == [holder])
    #expect(world.until(.seconds(2)) { ![[], [holder]].contains($0.holders(address)) })
    #expect(world.conflicts.isEmpty)
  }

  @Test("a change of leaders moves no address")
  func election() throws {
    var world = world(ServiceWorld.service(101), ServiceWorld.service(102))
    let leader = try #require(world.trio.leader)
    for address in [first, second] where world.holders(address) == [leader] {
      let other = leader % 3 + 1
      world.change(.move(address, to: NodeID(UInt64(other))))
      #expect(world.until(.seconds(1)) { $0.holders(address) == [other] })
    }
    let (moves, before) = (world.moves, [world.holders(first), world.holders(second)])
    world.kill(leader, withGuard: true)
    for _ in 0..<60 {
      world.pass(.milliseconds(50))
      #expect([world.holders(first), world.holders(second)] == before)
    }
    #expect(world.trio.leader != nil && world.moves == moves)
  }

  @Test("a node that knows a new leader does not wait for the answer of a silent one")
  func asksNewLeader() throws {
    var world = world(ServiceWorld.service(101))
    let leader = try #require(world.trio.leader)
    let (silent, other) = (NodeID(UInt64(leader)), leader % 3 + 1)
    func waits(_ world: ServiceWorld) -> Bool {
      world.trio[other].replica.requests.calls.all.contains { $0.value.stage == .forwarded(silent) }
    }
    world.trio.isolate(leader)
    let hasAsked = world.until(.seconds(1), waits)
    let knowsAnother = world.until(.seconds(3)) {
      ($0.trio[other].replica.core.leader ?? silent) != silent
    }
    world.pass(.milliseconds(5))
    let stillWaits = waits(world)
    #expect(hasAsked && knowsAnother)
    #expect(!stillWaits)
  }

  @Test("an address that another leader recalled, for a reason that is gone, is held again")
  func recalledBefore() throws {
    var world = world(ServiceWorld.service(101))
    let holder = try #require(world.holders(first).first)
    let entry = world.trio[holder].replica.store.services.entries[first]
    let number = try #require(entry?.hold?.number)
    // Its guard is gone, so nobody ever says that the hold is over.
    world.trio.step(holder, .service(first, .guardGone))
    world.change(.recall(first, number))
    #expect(world.until(.seconds(3)) { $0.holders(self.first).isEmpty })
    #expect(world.until(.seconds(8)) { $0.holders(self.first).count == 1 })
    #expect(world.conflicts.isEmpty)
  }

  @Test("a node that is told to take what it has does not get it back later")
  func movedToItself() throws {
    var world = world(ServiceWorld.service(101))
    let holder = try #require(world.holders(first).first)
    world.change(.move(first, to: NodeID(UInt64(holder))))
    #expect(world.trio[holder].replica.store.services.entries[first]?.wish == nil)
  }

  @Test("an operator's move and a drained node take milliseconds")
  func planned() throws {
    var world = world(ServiceWorld.service(101))
    let holder = try #require(world.holders(first).first)
    let other = holder % 3 + 1
    world.change(.move(first, to: NodeID(UInt64(other))))
    #expect(world.until(.milliseconds(50)) { $0.holders(self.first) == [other] })
    world.change(.drain(NodeID(UInt64(other)), true))
    #expect(world.until(.milliseconds(50)) { ![[], [other]].contains($0.holders(self.first)) })
    #expect(world.conflicts.isEmpty)
  }

  @Test("an address leaves a node whose service fails, and stays where none works better")
  func health() throws {
    var world = world(ServiceWorld.service(101))
    let holder = try #require(world.holders(first).first)
    world.health[holder] = ServiceHealth(.failing, "503")
    world.tellHealth(holder, [first])
    #expect(world.until(.milliseconds(50)) { ![[], [holder]].contains($0.holders(self.first)) })
    let next = world.holders(first)
    // The holder last: as long as another is healthy it would go there.
    for node in (1...3).filter({ next != [$0] }) + next {
      world.health[node] = ServiceHealth(.failing, "503")
      world.tellHealth(node, [first])
    }
    world.pass(.seconds(3))
    #expect(world.holders(first) == next && world.conflicts.isEmpty)
  }

  @Test("an address that follows a service is held only where that answers")
  func follow() throws {
    var world = ServiceWorld(seed: 1, [])
    for node in 1...3 { world.health[node] = ServiceHealth(.failing, "no primary") }
    world.change(.define(ServiceWorld.service(101, .follow)))
    world.pass(.seconds(1))
    #expect(world.holders(first).isEmpty)
    for primary in [2, 3, 1] {
      for node in 1...3 {
        world.health[node] = ServiceHealth(node == primary ? .healthy : .failing)
        world.tellHealth(node, [first])
      }
      #expect(world.until(.milliseconds(100)) { $0.holders(self.first) == [primary] })
    }
    world.health[1] = ServiceHealth(.failing)
    world.tellHealth(1, [first])
    #expect(world.until(.milliseconds(50)) { $0.holders(self.first).isEmpty })
  }

  @Test("a pool puts one address of a name on each node, and the rest waits")
  func pool() throws {
    var world = world(ServiceWorld.service(101, .pool), ServiceWorld.service(102, .pool))
    let holder = try #require(world.holders(first).first)
    let spare = try #require(
      (1...3).first { world.holders(first) != [$0] && world.holders(second) != [$0] })
    world.kill(holder)
    #expect(world.until(.seconds(1)) { $0.holders(self.first) == [spare] })
    #expect(world.holders(second) != [spare])
  }

  @Test("a node that knows no leader sleeps, whatever it held")
  func sleeps() throws {
    var world = world(ServiceWorld.service(101), ServiceWorld.service(102))
    for node in 1...3 { world.trio.isolate(node) }
    for _ in 0..<20 {
      world.pass(.milliseconds(300))
      for node in 1...3 {
        let effects = world.trio.step(node, .timePassed)
        #expect(effects.nextDeadline > world.trio.now)
      }
    }
    #expect(world.holders(first).isEmpty && world.holders(second).isEmpty)
  }

  @Test("a removed address is let go, and can be added again")
  func removed() {
    var world = world(ServiceWorld.service(101))
    world.change(.remove(first))
    #expect(world.until(.milliseconds(50)) { $0.holders(self.first).isEmpty })
    world.change(.define(ServiceWorld.service(101)))
    #expect(world.until(.seconds(1)) { $0.holders(self.first).count == 1 })
    #expect(world.conflicts.isEmpty)
  }

  @Test(
    "never two holders, whoever is killed, cut off or frozen, and one again when all is well",
    .optimized,
    arguments: 1...20 as ClosedRange<UInt64>)
  func neverTwo(seed: UInt64) {
    let services = (101...104).map { ServiceWorld.service($0, $0 == 104 ? .leader : .spread) }
    var world = ServiceWorld(seed: seed, services)
    world.slowness = .milliseconds(seed % 3 == 0 ? 400 : 10)
    for _ in 0..<40 {
      let node = Int(world.dice.below(3)) + 1
      switch world.dice.below(9) {
      case 0: world.kill(node)
      case 1: world.kill(node, withGuard: true)
      case 2, 3, 4: for other in 1...3 { world.start(other) }
      case 5: world.trio.isolate(node)
      case 6: world.trio.heal()
      case 7: world.change(.move(ServiceWorld.address(101), to: NodeID(UInt64(node))))
      default: world.change(.drain(NodeID(UInt64(node)), world.dice.chance(1, in: 2)))
      }
      world.pass(world.dice.span(from: .milliseconds(5), to: .milliseconds(900)))
    }
    #expect(world.conflicts.isEmpty, "\(world.conflicts.prefix(3))")
    world.trio.heal()
    world.slowness = .zero
    for node in 1...3 {
      world.start(node)
      world.change(.drain(NodeID(UInt64(node)), false))
    }
    let isWhole = world.until(.seconds(20)) { world in
      services.allSatisfy { world.holders($0.address).count == 1 }
    }
    #expect(isWhole && world.conflicts.isEmpty && world.moves > 4)
  }
}
