import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import Epochs
@testable import KeyValueClient
@testable import kvctl

@Suite("Site promotion checks")
struct SitePromotionTests {
  private func response(
    _ id: UInt64, of cluster: ClusterID = RecoveryFixtures.cluster, hasLeader: Bool = false
  ) -> NodeInfoResponse {
    var response = NodeInfoResponse(
      id: NodeID(id), disk: DiskIncarnation(id), cluster: cluster, peerAddress: "", pid: 1)
    (response.lastEntry, response.hasLeader) = (RecoveryFixtures.position(1, id), hasLeader)
    return response
  }

  /// Runs the promotion checks on node 4 of a cluster with voters 1 to 5.
  private func validate(
    _ survivors: [UInt64], _ responses: [NodeInfoResponse], others: [LivenessProbeResult] = []
  ) throws -> [NodeID] {
    let plan = try RecoveryPlan([RecoveryFixtures.replica(4, [1, 1], voters: [1, 2, 3, 4, 5])])
    let member = MemberEndpoints(id: NodeID(1), peerAddress: "a:2", clientAddress: "a:1")
    let probes = (responses.map(LivenessProbeResult.node) + others).map {
      MemberLivenessSurvey.Probe(member: member, liveness: $0)
    }
    return try SitePromotion.validate(
      survivors.map { NodeID($0) }, MemberLivenessSurvey(probes: probes), from: NodeID(4), plan
    ).map(\.id)
  }

  @Test("only an absent member counts as lost")
  func inconclusive() throws {
    #expect(try validate([4], [], others: [.absent("refused")]).isEmpty)
    for liveness in [LivenessProbeResult.alive("HTTP 401"), .unknown("Too many open files")] {
      let error = #expect(throws: CommandFailure.self) { try validate([4], [], others: [liveness]) }
      #expect(error?.message.contains("node 1 at a:1 \(liveness)") == true)
    }
  }

  @Test("a node of another cluster does not hide a member with the same ID")
  func sameID() {
    let responses = [response(1, hasLeader: true), response(1, of: ClusterID(77, epoch: 1))]
    #expect(throws: CommandFailure.self) { try validate([4], responses) }
  }

  @Test("running survivors without a leader may be promoted")
  func accepted() throws {
    #expect(try validate([4, 5], [response(4), response(5)]) == [NodeID(5)])
  }

  @Test("each mistake is named")
  func rejected() {
    let later = ClusterID(RecoveryFixtures.cluster.number, epoch: 4)
    let cases: [([UInt64], [NodeInfoResponse], String)] = [
      ([4, 5], [], "node 5 did not report"), ([4], [response(5)], "node 5 is also running"),
      ([4, 5], [response(5, hasLeader: true)], "has a leader"),
      ([4, 5], [response(5, of: later)], "node 5 is already in"),
      ([5], [], "not in the list of survivors"),
      ([3, 4, 5], [], "form a quorum"), ([4, 9], [], "node 9 is not a member"),
    ]
    for (survivors, responses, problem) in cases {
      let error = #expect(throws: CommandFailure.self) { try validate(survivors, responses) }
      #expect(error?.message.contains(problem) == true, "\(problem)")
    }
  }
}
