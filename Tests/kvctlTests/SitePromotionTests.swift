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
  private func examine(_ survivors: [UInt64], _ responses: [NodeAnswer]) throws -> [NodeID] {
    let plan = try RecoveryPlan([Survivors.copy(4, [1, 1], voters: [1, 2, 3, 4, 5])])
    return try SitePromotion.examine(
      survivors.map { NodeID($0) }, Dictionary(uniqueKeysWithValues: responses.map { ($0.id, $0) }),
      from: NodeID(4), plan
    ).map(\.id)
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
