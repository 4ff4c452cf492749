import Determinism
import RaftTypes
import Testing

@testable import Faults

@Suite("Fault generation")
struct FaultGeneratorTests {
  private let nodes = (1...7).map { NodeID($0) }

  private func reachableCount(from node: NodeID, _ cut: Set<NetworkPath>, _ nodes: [NodeID]) -> Int
  {
    nodes.count { peer in
      peer == node
        || (!cut.contains(NetworkPath(from: node, to: peer))
          && !cut.contains(NetworkPath(from: peer, to: node)))
    }
  }

  @Test("in a majorities ring, every node reaches a majority")
  func ring() {
    for count in [5, 7] {
      let some = Array(nodes.prefix(count))
      var random = SeededRandom(seed: UInt64(count))
      let cut = Set(PartitionShape.majoritiesRing.paths(among: some, leader: nil, &random))
      #expect(!cut.isEmpty)
      for node in some { #expect(reachableCount(from: node, cut, some) > count / 2) }
    }
  }

  @Test("only the bridge node reaches all nodes")
  func bridge() {
    for seed in 0..<20 as Range<UInt64> {
      var random = SeededRandom(seed: seed)
      let some = Array(nodes.prefix(5))
      let cut = Set(PartitionShape.bridge.paths(among: some, leader: nil, &random))
      #expect(some.count { reachableCount(from: $0, cut, some) == 5 } == 1)
    }
  }

  @Test("isolating the leader leaves the other nodes connected")
  func leader() {
    var random = SeededRandom(seed: 1)
    let cut = Set(PartitionShape.leaderAlone.paths(among: nodes, leader: NodeID(3), &random))
    #expect(reachableCount(from: NodeID(3), cut, nodes) == 1)
    for node in nodes where node != NodeID(3) {
      #expect(reachableCount(from: node, cut, nodes) == 6)
    }
  }

  @Test("asymmetric shapes cut one direction only")
  func asymmetric() {
    for shape in [PartitionShape.oneWay, .deaf] {
      var random = SeededRandom(seed: 4)
      let cut = shape.paths(among: nodes, leader: nil, &random)
      #expect(!cut.isEmpty)
      #expect(!cut.contains { path in cut.contains(NetworkPath(from: path.to, to: path.from)) })
    }
  }

  @Test("a halved partition cuts exactly one direction of each affected pair")
  func halved() {
    for shape in PartitionShape.allCases {
      for seed in 0..<20 as Range<UInt64> {
        var random = SeededRandom(seed: seed)
        let cut = shape.paths(among: nodes, leader: NodeID(3), &random)
        let half = PartitionShape.halved(cut, &random)
        #expect(Set(half).count == half.count && Set(half).isSubset(of: cut))
        #expect(!half.contains { half.contains(NetworkPath(from: $0.to, to: $0.from)) })
        let pairs = Set(cut.map { Set([$0.from, $0.to]) })
        #expect(Set(half.map { Set([$0.from, $0.to]) }) == pairs)
      }
    }
  }

  @Test("a calm profile injects nothing, whatever the seed")
  func calm() {
    for seed in 0..<200 as Range<UInt64> {
      var random = SeededRandom(seed: seed)
      let swarm = SwarmConfiguration(.calm, nodes: 3, &random)
      var generator = FaultGenerator(swarm, nodes: nodes, random.split())
      #expect(generator.pause() == nil)
      #expect(swarm.lossPerMille == 0 && swarm.maxDrift == 0)
    }
  }

  @Test("over many seeds every kind of fault is drawn, and every seed draws the same twice")
  func coverage() {
    var kinds: Set<String> = []
    for seed in 0..<600 as Range<UInt64> {
      let draws = (0..<2).map { _ in draw(seed) }
      #expect(draws[0] == draws[1])
      for fault in draws[0] { kinds.insert(String("\(fault)".prefix { $0 != "(" })) }
    }
    #expect(
      kinds == [
        "crash", "pause", "restart", "cut", "heal", "clog", "reset", "decay", "failWrite",
        "failSync", "lie", "stallDisk", "fillDisk", "jumpWallClock", "transfer", "snapshot",
        "churn", "freezeInTransfer", "putBack", "shortMemory",
      ])
  }

  private func draw(_ seed: UInt64) -> [Fault] {
    var random = SeededRandom(seed: seed)
    let swarm = SwarmConfiguration(.swarm, nodes: 5, &random)
    var generator = FaultGenerator(swarm, nodes: Array(nodes.prefix(5)), random.split())
    guard generator.pause() != nil else { return [] }
    return (0..<20).flatMap { _ in generator.next(leader: NodeID(2))?.1 ?? [] }
  }
}
