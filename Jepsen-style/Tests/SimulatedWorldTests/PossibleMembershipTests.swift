import ClientProtocol
import Determinism
import Faults
import RaftTypes
import Testing

@testable import SimulatedWorld

@Suite("Memberships that may still take effect")
struct PossibleMembershipTests {
  // Returns a fault-free cluster of three nodes with an elected leader.
  private func world() throws -> SimulatedCluster {
    var random = SeededRandom(seed: 7)
    let world = try SimulatedCluster(
      SwarmConfiguration(.calm, nodes: 3, &random), &random, trace: nil)
    try world.runReadyNodes()
    try world.run(until: world.now + .seconds(3))
    return world
  }

  private func follower(in world: SimulatedCluster) throws -> SimulatedNode {
    try #require(world.nodes.last { $0 !== world.leader })
  }

  @Test("an overwritten configuration entry cannot take effect (seed 1015790)")
  func superseded() throws {
    let world = try world()
    let committed = try #require(world.oracle.configuration)
    let lone = Membership(voters: committed.membership.members.values.filter { $0.id == NodeID(1) })
    let node = try follower(in: world)
    world.crash(node, .power)
    // The node crashed with an uncommitted configuration at an index where a different entry has
    // since been committed.
    node.lastConfiguration = MembershipAtLogIndex(index: committed.index.next, membership: lone)
    #expect(world.possibleMemberships() == [committed.membership])
    node.lastConfiguration = MembershipAtLogIndex(
      index: world.oracle.lastCommitted.next, membership: lone)
    #expect(world.possibleMemberships() == [committed.membership, lone])
  }

  @Test("no other disk may be lost while a voter's demotion is pending")
  func pendingDemotion() throws {
    let world = try world()
    let leader = try #require(world.leader)
    let (victim, other) = (try follower(in: world), try #require(world.nodes.first { $0.isUp }))
    let spared = other === leader || other === victim ? leader : other
    #expect(world.canLoseDisk(spared))
    world.requestChange(.demote(victim.id), of: leader)
    #expect(!world.canLoseDisk(spared))
  }

  @Test("a rejected membership request is no longer tracked")
  func rejected() throws {
    let world = try world()
    let leader = try #require(world.leader)
    world.requestChange(.replace(NodeID(9), with: world.member(leader)), of: leader)
    #expect(world.mayLeave(NodeID(9)))
    try world.run(until: world.now + .milliseconds(1))
    try world.runReadyNodes()
    #expect(!world.mayLeave(NodeID(9)))
  }
}
