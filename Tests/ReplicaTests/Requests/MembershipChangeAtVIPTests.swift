import AddressOwnership
import ClientProtocol
import ClientServices
import Determinism
import NetworkTypes
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("A membership change at the VIP")
struct MembershipChangeAtVIPTests {
  private typealias Response = APITestCluster.PendingResult<ClientReply.Body>

  private let cluster = APITestCluster()
  private let context: RequestContext
  private var leader: NodeID { NodeID(UInt64(cluster.leader)) }
  private var isDraining: Bool { cluster.replicas[cluster.leader].addressActions.contains(.drain) }

  init() {
    context = cluster.context(at: cluster.leader, as: .cluster)
    cluster.replicas.completesDrains = false
  }

  private func send(_ change: MembershipChange, for span: TimeSpan = .seconds(1)) -> Response {
    cluster.run(context, for: span) { $0.changeMembershipAtVIP(change, $1) }
  }

  private func rejection(_ response: Response) -> ClientError? {
    if case .failed(let error)? = response.value { error } else { nil }
  }

  /// Expects that the request ends during the drain, and is never applied.
  private func expectLeftToSuccessor(_ response: Response) throws {
    try #require(isDraining)
    context.interrupt(.redirect)
    cluster.advance(.milliseconds(10))
    #expect(response.error == .interrupted)
    cluster.replicas.step(cluster.leader, .addressDrained)
    cluster.advance(.seconds(2))
    let successor = try #require(cluster.replicas.leader)
    #expect(successor != cluster.leader)
    #expect(cluster.replicas[successor].replica.core.membership?.voters.contains(leader) == true)
    #expect(cluster.openResourceCount == 0)
  }

  @Test("the leader leaves its own removal to its successor", arguments: [false, true])
  func healthy(demotes: Bool) throws {
    try expectLeftToSuccessor(send(demotes ? .demote(leader) : .remove(leader)))
  }

  @Test(
    "so it does if a voter returns while the quorum is checked",
    arguments: [50, 300, 450] as [UInt64])
  func returningVoter(afterMilliseconds delay: UInt64) throws {
    cluster.replicas.isolate(cluster.other)
    let response = send(.demote(leader), for: .milliseconds(delay))
    cluster.replicas.heal()
    cluster.advance(.milliseconds(300))
    try expectLeftToSuccessor(response)
  }

  @Test("leadership stays if no quorum would remain", arguments: [false, true])
  func voterDown(demotes: Bool) {
    cluster.replicas.kill(cluster.other)
    let response = send(demotes ? .demote(leader) : .remove(leader))
    #expect(rejection(response)?.code == .noQuorum && !isDraining)
  }

  @Test("the quorum is checked again if the successor fails during the drain")
  func failedTransfer() throws {
    let response = send(.remove(leader))
    try #require(isDraining)
    let successor = try #require(cluster.replicas[cluster.leader].replica.core.successor)
    cluster.replicas.kill(Int(successor.number))
    cluster.replicas.completesDrains = true
    cluster.replicas.step(cluster.leader, .addressDrained)
    cluster.advance(.seconds(5))
    #expect(rejection(response)?.outcome == .notApplied)
    #expect(cluster.replicas[cluster.follower].replica.core.membership?.voters.count == 3)
  }

  @Test("a request that no drain interrupts is completed by the successor")
  func ownAddress() {
    cluster.replicas.completesDrains = true
    let response = send(.demote(leader), for: .seconds(2))
    #expect(response.value != nil && rejection(response) == nil)
    #expect(cluster.replicas[cluster.follower].replica.core.membership?.isVoter(leader) == false)
    let audited = cluster[cluster.leader].events.map(\.action)
    #expect(audited == ["move the leadership", "change the members"])
  }

  @Test("one of two voters can leave, although the cluster tolerates no failure")
  func twoVoters() throws {
    let demotion = cluster.run(cluster.context(at: cluster.leader, as: .cluster)) {
      $0.changeMembershipAtVIP(.demote(NodeID(UInt64(cluster.other))), $1)
    }
    try #require(demotion.value != nil && rejection(demotion) == nil && !isDraining)
    try expectLeftToSuccessor(send(.remove(leader)))
  }

  @Test("a pin prevents its holder's removal, but not its demotion", arguments: [false, true])
  func pin(demotes: Bool) throws {
    let address = ServiceAddressTestCluster.address(101)
    let assignment = ServiceAddressOperation.Assignment(
      node: leader, runID: 1, releaseDelay: .seconds(2), reason: .free)
    cluster.apply(.service(.define(ServiceAddressTestCluster.service(101))))
    cluster.apply(.service(.pin(address, .adopt(over: nil, assignment, isForced: true))))
    cluster.apply(.service(.pin(address, .pin)))
    if demotes { return try expectLeftToSuccessor(send(.demote(leader))) }
    #expect(rejection(send(.remove(leader)))?.message.contains("pin") == true && !isDraining)
  }
}
