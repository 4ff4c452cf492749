import Determinism
import Exemptions
import Faults
import Testing

@testable import SimulatedWorld

@Suite("Checks that cannot finish")
struct UnfinishedCheckTests {
  /// Three idle nodes whose leader serves the VIP.
  private func healthyCluster() throws -> SimulatedCluster {
    var random = SeededRandom(seed: 1)
    var parameters = SwarmConfiguration(.calm, nodes: 3, &random)
    (parameters.clients, parameters.watchers, parameters.levels) = (1, 0, .newest)
    let world = try SimulatedCluster(parameters, &random, trace: nil)
    world.isSafetyPhase = false
    try world.runReadyNodes()
    try #require(try world.poll(until: world.now + .seconds(10)) { world.isAddressSettled })
    try #require(try world.waitForConvergence())
    return world
  }

  private func isolateAllNodes(of world: SimulatedCluster) throws {
    for from in 0..<3 {
      for to in 0..<3 where to != from { world.network[from, to].isPartitioned = true }
    }
    try #require(try world.poll(until: world.now + world.timeout) { world.leader == nil })
  }

  @Test("waiting for convergence fails if no leader is elected")
  func noLeader() throws {
    let world = try healthyCluster()
    try isolateAllNodes(of: world)
    let violation = #expect(throws: SimulationViolation.self) { try world.waitForConvergence() }
    #expect(violation?.description.contains("elects no leader") == true)
  }

  @Test("while elections are disabled, the loss of the leader is a counted exemption")
  func electionsDisabled() throws {
    let world = try healthyCluster()
    world.mayCampaign = false
    try isolateAllNodes(of: world)
    #expect(try !world.waitForConvergence())
    #expect(world.statistics.exemptions.keys == [.leaderLostWithoutElections])
  }

  @Test("planned work fails if the leadership never moves")
  func leadershipStays() throws {
    let world = try healthyCluster()
    let (checker, leader) = (try MaintenanceChecker(world), try #require(world.leader))
    let violation = #expect(throws: SimulationViolation.self) {
      try checker.complete(.move, under: leader) {}
    }
    #expect(violation?.description == "maintenance: move never moves the leadership")
  }
}
