import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("Service address placement")
struct AddressPlacementTests {
  private let now = Instant(nanoseconds: 1_000_000_000_000)

  private func address(_ number: UInt8) -> IPAddress {
    IPAddress(bytes: [10, 0, 0, number]) ?? .unspecified(.v4)
  }

  private func entry(
    _ number: UInt8, _ policy: ServiceAddress.Policy = .spread, name: String = "web",
    _ change: (inout ServiceAddress) -> Void = { _ in }
  ) -> ServiceAddressEntry {
    var service = ServiceAddress(address(number), name: name, policy: policy)
    change(&service)
    return ServiceAddressEntry(service)
  }

  /// Nodes that are healthy for every address.
  private func nodes(_ numbers: [UInt64], for entries: [ServiceAddressEntry])
    -> [PlacementCandidate]
  {
    numbers.map { number in
      var candidate = PlacementCandidate(NodeID(number))
      for entry in entries {
        candidate.health[entry.service.address] = ServiceHealth(.healthy)
        candidate.healthySince[entry.service.address] = Instant(nanoseconds: 0)
      }
      return candidate
    }
  }

  private func place(
    _ entries: [ServiceAddressEntry], on numbers: [UInt64], held: [UInt8: UInt64] = [:]
  ) -> [UInt8: AddressPlacementPlanner.Decision] {
    let holders = SortedMap(held.map { (address($0.key), NodeID($0.value)) })
    var placement = AddressPlacementPlanner(
      entries, nodes(numbers, for: entries), holders: holders, at: now)
    return Dictionary(uniqueKeysWithValues: placement.decisions().map { ($0.bytes[3], $1) })
  }

  @Test("a slow node keeps its address, and gets another only if no other node can have it")
  func avoided() {
    let entries = [
      entry(1, name: "held"), entry(2, name: "free") { $0.nodes = [NodeID(1), NodeID(2)] },
    ]
    for (numbers, expected) in [([1, 2], 2), ([1], 1)] as [([UInt64], UInt64)] {
      var candidates = nodes(numbers, for: entries)
      candidates[0].isAvoided = true
      var placement = AddressPlacementPlanner(
        entries, candidates, holders: SortedMap([(address(1), NodeID(1))]), at: now)
      #expect(placement.decisions().values == [.stay, .assign(NodeID(expected), .free)])
    }
  }

  @Test("the addresses of a node that is gone are spread over the others; theirs stay")
  func spread() {
    let entries = (1...6).map { entry($0) }
    let found = place(entries, on: [2, 3], held: [3: 2, 4: 2, 5: 3, 6: 3])
    #expect((3...6).allSatisfy { found[$0] == .stay })
    #expect(Set([found[1], found[2]]) == [.assign(NodeID(2), .free), .assign(NodeID(3), .free)])
  }

  @Test("a holder that cannot hold its address loses it, even without a successor")
  func unable() {
    var node = PlacementCandidate(NodeID(1))
    node.health[address(1)] = ServiceHealth(.unable, "conflict")
    var placement = AddressPlacementPlanner(
      [entry(1)], [node], holders: SortedMap([(address(1), NodeID(1))]), at: now)
    #expect(placement.decisions().values == [.unassign])
  }

  @Test("a pool leaves an address without a node rather than give two to one")
  func pool() {
    let entries = (1...3).map { entry($0, .pool) }
    let found = place(entries, on: [1, 2])
    #expect(found.values.filter { $0 == .unassign }.count == 1)
  }

  @Test("addresses with anti-affinity never share a node")
  func antiAffinity() {
    let entries = [entry(1, name: "a"), entry(2, name: "b") { $0.apart = "a" }]
    #expect(place(entries, on: [1], held: [1: 1])[2] == .unassign)
    #expect(place(entries, on: [1, 2], held: [1: 1])[2] == .assign(NodeID(2), .free))
  }

  @Test("an address moves back to the preferred node only when it was asked to")
  func failback() {
    let plain = entry(1) { $0.nodes = [NodeID(2), NodeID(1)] }
    #expect(place([plain], on: [1, 2], held: [1: 1])[1] == .stay)
    let eager = entry(1) {
      $0.nodes = [NodeID(2), NodeID(1)]
      $0.failback = .seconds(60)
    }
    #expect(place([eager], on: [1, 2], held: [1: 1])[1] == .assign(NodeID(2), .policy))
    #expect(place([eager], on: [1, 2], held: [1: 2])[1] == .stay)
  }

  @Test(
    "unknown health evicts no holder, but a drain or a move does",
    arguments: ServiceAddress.Policy.allCases)
  func unknownHolder(policy: ServiceAddress.Policy) {
    var entry = entry(1, policy) { ($0.nodes, $0.failback) = ([NodeID(2), NodeID(1)], .zero) }
    var nodes = nodes([1, 2], for: [entry])
    nodes[1].isLeader = true
    func decision() -> AddressPlacementPlanner.Decision? {
      var planner = AddressPlacementPlanner(
        [entry], nodes, holders: SortedMap([(address(1), NodeID(1))]), at: now)
      return planner.decisions()[address(1)]
    }
    for health in [nil, ServiceHealth(.unknown, "starting")] {
      nodes[0].health[address(1)] = health
      #expect(decision() == .stay)
    }
    nodes[0].isDrained = true
    #expect(decision() == .assign(NodeID(2), .requested))
    (nodes[0].isDrained, entry.requestedHolder) = (false, NodeID(2))
    #expect(decision() == .assign(NodeID(2), .requested))
    nodes[1].health[address(1)] = ServiceHealth(.unknown, "probing")
    #expect(decision() == .stay)
  }

  @Test("a service that is apart from itself keeps one address on a node")
  func apartFromItself() {
    let entries = (1...2).map { entry($0) { $0.apart = "web" } }
    #expect(place(entries, on: [1], held: [1: 1]) == [1: .stay, 2: .unassign])
  }
}
