import ClientProtocol
import ClientServices
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@Suite("Yielding leadership before the leader's removal")
struct YieldLeadershipTests {
  private let cluster = APITestCluster()
  private var leader: NodeID { NodeID(UInt64(cluster.leader)) }

  private func movesLeadership(before change: MembershipChange) -> Bool {
    let pending = cluster.run(cluster.context(at: cluster.leader, as: .cluster), for: .seconds(2)) {
      $0.yieldLeadership(before: change, $1)
    }
    #expect(pending.value != nil)
    return cluster.replicas.leader != cluster.leader
  }

  @Test("leadership moves only if a quorum would remain", arguments: [false, true], [false, true])
  func quorum(isVoterDown: Bool, demotes: Bool) {
    if isVoterDown { cluster.replicas.kill(cluster.other) }
    #expect(movesLeadership(before: demotes ? .demote(leader) : .remove(leader)) == !isVoterDown)
  }

  @Test("one of two voters can leave, although the cluster tolerates no failure")
  func twoVoters() {
    let change = MembershipChange.demote(NodeID(UInt64(cluster.other)))
    let context = cluster.context(at: cluster.leader, as: .cluster)
    let demotion: APITestCluster.PendingResult<ClientReply.Body> =
      cluster.run(context, for: .seconds(1)) { context, completion in
        context.submit(.changeMembership(change)) { completion(.success($0.body)) }
      }
    guard case .membership? = demotion.value else {
      Issue.record("the demotion has failed")
      return
    }
    #expect(movesLeadership(before: .remove(leader)))
  }

  @Test("a pin prevents its holder's removal, but not its demotion")
  func pin() {
    let address = ServiceAddressTestCluster.address(101)
    let assignment = ServiceAddressOperation.Assignment(
      node: leader, life: 1, linger: .seconds(2), reason: .free)
    cluster.apply(.service(.define(ServiceAddressTestCluster.service(101))))
    cluster.apply(.service(.pin(address, .adopt(over: nil, assignment, isForced: true))))
    cluster.apply(.service(.pin(address, .pin)))
    #expect(!movesLeadership(before: .remove(leader)))
    #expect(movesLeadership(before: .demote(leader)))
  }
}
