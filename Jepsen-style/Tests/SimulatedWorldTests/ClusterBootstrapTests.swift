import Determinism
import Exemptions
import RaftTypes
import Replica
import SimulatedStorage
import Testing

@testable import SimulatedWorld

@Suite("Bootstrapping a cluster from empty volumes")
struct ClusterBootstrapTests {
  @Test("a founder returns to an earlier proposal that another node has bootstrapped")
  func earlierProposal() throws {
    let endpoints = MemberEndpoints(id: NodeID(1), peerAddress: "p:1", clientAddress: "c:1")
    let voter = Member(
      id: endpoints.id, incarnation: DiskIncarnation(7), peerAddress: "p:1", clientAddress: "c:1")
    let proposals = (1...2).map { (number: UInt64) in
      BootstrapProposal(
        cluster: ClusterID(number, epoch: 1), membership: Membership(voters: [voter]), time: .zero,
        level: .newest, command: [1])
    }
    let disk = SimulatedDisk()
    func start() throws -> ClusterBootstrapper {
      try ClusterBootstrapper(
        endpoints.id, among: [endpoints], restores: false, on: disk, newDisk: voter.incarnation)
    }
    var founder = try start()
    for proposal in proposals { try founder.commit(to: proposal, on: disk) }
    let responses = SortedMap([
      (NodeID(2), ClusterBootstrapper.PollResponse.member(of: proposals[0].cluster))
    ])
    #expect(try start().action(after: responses) == .found(proposals[0]))
  }

  @Test("a sole founder does not bootstrap if a peer may be a member or backups exist")
  func evidenceOfCluster() throws {
    let endpoints = MemberEndpoints(id: NodeID(1), peerAddress: "p:1", clientAddress: "c:1")
    let voter = Member(
      id: endpoints.id, incarnation: DiskIncarnation(7), peerAddress: "p:1", clientAddress: "c:1")
    let proposal = BootstrapProposal(
      cluster: ClusterID(1, epoch: 1), membership: Membership(voters: [voter]), time: .zero,
      level: .newest, command: [1])
    let disk = SimulatedDisk()
    var founder = try ClusterBootstrapper(
      endpoints.id, among: [endpoints], restores: false, on: disk, newDisk: voter.incarnation)
    let rejection = SortedMap([(NodeID(2), ClusterBootstrapper.PollResponse.inconclusive)])
    for next in [ClusterBootstrapper.NextAction.propose(proposal.membership), .found(proposal)] {
      #expect(founder.action(after: SortedMap()) == next)
      #expect(founder.action(after: rejection) == .wait(for: [NodeID(2)]))
      #expect(founder.action(after: SortedMap(), hasBackups: true) == .needsRestore)
      try founder.commit(to: proposal, on: disk)
    }
  }

  @Test("crashes, wipes, partitions and stale responses never create a second cluster")
  func seeds() throws {
    var (revised, wiped) = (0, 0)
    var exemptions = Counts<SimulatorExemption>()
    for seed in UInt64(1)...3000 {
      var simulation = BootstrapSimulation(seed: seed)
      try simulation.run()
      if simulation.proposals > 1 { revised += 1 }
      if simulation.wipes > 0 { wiped += 1 }
      exemptions += simulation.exemptions
    }
    #expect(revised > 300 && wiped > 1500, "the faults must strike while founding is in progress")
    let report = ExemptionReport(
      exemptions, opportunities: { $0 == .foundersLostMajority ? 3000 : 0 },
      ceiling: { $0.ceiling(for: .other) })
    print(report.lines.joined(separator: "\n"))
    #expect(report.failures == [])
  }
}
