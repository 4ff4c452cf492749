import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient
@testable import kvctl

@Suite("What speaks against promoting a site")
struct SitePromotionTests {
  private func response(
    _ id: UInt64, of cluster: ClusterID = Survivors.cluster, hasLeader: Bool = false
  ) -> NodeAnswer {
    var answer = NodeAnswer(
      id: NodeID(id), disk: DiskIncarnation(id), cluster: cluster, peerAddress: "", pid: 1)
    (answer.lastEntry, answer.hasLeader) = (Survivors.position(1, id), hasLeader)
    return answer
  }

  /// On node 4, with voters 1 to 5.
  private func examine(
    _ survivors: [UInt64], _ responses: [NodeAnswer], others: [Liveness] = []
  ) throws -> [NodeID] {
    let plan = try RecoveryPlan([Survivors.copy(4, [1, 1], voters: [1, 2, 3, 4, 5])])
    let member = MemberPlace(id: NodeID(1), peerAddress: "a:2", clientAddress: "a:1")
    let probes = (responses.map(Liveness.node) + others).map {
      MemberSurvey.Probe(member: member, liveness: $0)
    }
    return try SitePromotion.examine(
      survivors.map { NodeID($0) }, MemberSurvey(probes: probes), from: NodeID(4), plan
    ).map(\.id)
  }

  @Test("only an absent member counts as lost")
  func inconclusive() throws {
    #expect(try examine([4], [], others: [.absent("refused")]).isEmpty)
    for liveness in [Liveness.alive("HTTP 401"), .unknown("Too many open files")] {
      let error = #expect(throws: CommandFailure.self) { try examine([4], [], others: [liveness]) }
      #expect(error?.message.contains("node 1 at a:1 \(liveness)") == true)
    }
  }

  @Test("a node of another cluster does not hide a member with the same ID")
  func sameID() {
    let responses = [response(1, hasLeader: true), response(1, of: ClusterID(77, epoch: 1))]
    #expect(throws: CommandFailure.self) { try examine([4], responses) }
  }

  @Test("running survivors without a leader may be promoted")
  func accepted() throws {
    #expect(try examine([4, 5], [response(4), response(5)]) == [NodeID(5)])
  }

  @Test("each mistake is named")
  func rejected() {
    let later = ClusterID(Survivors.cluster.number, epoch: 4)
    let cases: [([UInt64], [NodeAnswer], String)] = [
      ([4, 5], [], "node 5 did not report"), ([4], [response(5)], "node 5 is also running"),
      ([4, 5], [response(5, hasLeader: true)], "has a leader"),
      ([4, 5], [response(5, of: later)], "node 5 is already in"),
      ([5], [], "not in the list of survivors"),
      ([3, 4, 5], [], "form a quorum"), ([4, 9], [], "node 9 is not a member"),
    ]
    for (survivors, responses, problem) in cases {
      let error = #expect(throws: CommandFailure.self) { try examine(survivors, responses) }
      #expect(error?.message.contains(problem) == true, "\(problem)")
    }
  }
}
