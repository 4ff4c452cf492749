import Determinism
import Faults
import RaftTypes
import SimulatedStorage
import Testing
import WriteAheadLog

@testable import SimulatedWorld

@Suite("Old copies of a node's directory")
struct DataDirectoryCopyTests {
  // Returns a fault-free cluster that has run for three seconds. Each node's directory was backed
  // up at startup.
  private func world(nodes: Int = 3) throws -> SimulatedCluster {
    var random = SeededRandom(seed: 11)
    var swarm = SwarmConfiguration(.calm, nodes: nodes, &random)
    swarm.keepsLeader = true
    let world = try SimulatedCluster(swarm, &random, trace: nil)
    try world.runReadyNodes()
    try world.run(until: world.now + .seconds(3))
    return world
  }

  @Test("a backup restores the same contents every time, regardless of later writes")
  func copies() throws {
    let disk = SimulatedDisk()
    let file = try disk.create("a")
    try file.write([1, 2, 3], at: 0)
    let copy = disk.directoryCopy()
    for _ in 0..<2 {
      let present = try disk.open("a")
      try present.write([9], at: 1)
      _ = try disk.create("b")
      disk.replaceFiles(by: copy)
      #expect(disk.files.map(\.path) == ["a"])
      #expect(disk.inode("a")?.content == [1, 2, 3])
    }
  }

  @Test("a rolled-back follower catches up from the leader without intervention")
  func catchesUp() throws {
    let world = try world()
    let leader = try #require(world.leader)
    let term = leader.process?.view.term
    let follower = try #require(world.nodes.last { $0 !== leader })
    #expect(world.restoreOldCopy(follower))
    #expect(follower.synced.index < leader.logEnd.index)
    world.isSafetyPhase = false
    world.mayCampaign = false
    try world.run(until: world.now + .seconds(10))
    #expect(world.difference(among: world.nodes) == nil)
    #expect(world.leader === leader && leader.process?.view.term == term)
  }

  @Test("a disk that the quorum depends on is not rolled back")
  func rejected() throws {
    let three = try world()
    let leader = try #require(three.leader)
    #expect(!three.restoreOldCopy(leader))
    let others = three.nodes.filter { $0 !== leader }
    // With one follower down, each remaining node may hold entries that the quorum depends on.
    three.crash(others[0], .process)
    #expect(!three.restoreOldCopy(others[1]))
    let two = try world(nodes: 2)
    #expect(two.nodes.allSatisfy { !two.restoreOldCopy($0) })
  }
}
