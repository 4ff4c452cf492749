import Determinism
import RaftTypes
import Replica
import Testing

@testable import SimulatedWorld

@Suite("Founding a cluster from empty volumes")
struct FoundingTests {
  @Test("a founder that has moved on still founds an earlier proposal that another has founded")
  func earlierProposal() throws {
    let place = MemberPlace(id: NodeID(1), peerAddress: "p:1", clientAddress: "c:1")
    let voter = Member(
      id: place.id, incarnation: DiskIncarnation(7), peerAddress: "p:1", clientAddress: "c:1")
    let proposals = (1...2).map { (number: UInt64) in
      FoundingProposal(
        cluster: ClusterID(number, epoch: 1), membership: Membership(voters: [voter]), time: .zero,
        level: .newest, command: [1])
    }
    let disk = SimulatedDisk()
    func start() throws -> Founder {
      try Founder(place.id, among: [place], restores: false, on: disk, newDisk: voter.incarnation)
    }
    var founder = try start()
    for proposal in proposals { try founder.commit(to: proposal, on: disk) }
    let responses = SortedMap([(NodeID(2), Founder.Response.member(of: proposals[0].cluster))])
    #expect(try start().action(after: responses) == .found(proposals[0]))
  }

  @Test("a lone founder founds nothing beside a replica that may be a member, or its own backups")
  func evidenceOfCluster() throws {
    let place = MemberPlace(id: NodeID(1), peerAddress: "p:1", clientAddress: "c:1")
    let voter = Member(
      id: place.id, incarnation: DiskIncarnation(7), peerAddress: "p:1", clientAddress: "c:1")
    let proposal = FoundingProposal(
      cluster: ClusterID(1, epoch: 1), membership: Membership(voters: [voter]), time: .zero,
      level: .newest, command: [1])
    let disk = SimulatedDisk()
    var founder = try Founder(
      place.id, among: [place], restores: false, on: disk, newDisk: voter.incarnation)
    let rejection = SortedMap([(NodeID(2), Founder.Response.inconclusive)])
    for next in [Founder.Action.propose(proposal.membership), .found(proposal)] {
      #expect(founder.action(after: SortedMap()) == next)
      #expect(founder.action(after: rejection) == .wait(for: [NodeID(2)]))
      #expect(founder.action(after: SortedMap(), hasBackups: true) == .needsRestore)
      try founder.commit(to: proposal, on: disk)
    }
  }

  @Test("crashes, wipes, partitions and stale responses never found a second cluster")
  func seeds() throws {
    var (revised, wiped) = (0, 0)
    for seed in UInt64(1)...3000 {
      var simulation = FoundingSimulation(seed: seed)
      try simulation.run()
      if simulation.proposals > 1 { revised += 1 }
      if simulation.wipes > 0 { wiped += 1 }
    }
    #expect(revised > 300 && wiped > 1500, "the faults must strike while founding is in progress")
  }
}
