import BinaryCodec
import ClientProtocol
import Determinism
import NetworkTypes
import NodeConfig
import PosixStorage
import RaftTypes
import Testing
import WriteAheadLog

@testable import ClusterAdmin
@testable import Epochs
@testable import kvctl

@Suite("A plan for machines with other addresses")
struct AddressChangeRecoveryTests {
  typealias Fixtures = RecoveryFixtures

  @Test("moving a pinned holder, or an unreadable log, needs confirmation before any change")
  func pinnedHolder() throws {
    let cluster = try StoppedCluster(nodes: [1, 2])
    let address = try #require(IPAddress("10.0.0.80"))
    let operations: [ServiceAddressOperation] = [
      .define(ServiceAddress(address, name: "db", policy: .spread)),
      .pass(
        address, over: nil,
        next: .init(node: NodeID(1), runID: 1, releaseDelay: .zero, reason: .free)),
      .pin(address, .pin),
    ]
    try cluster.append(
      [.level(.oldestLive)]
        + operations.map { .command(Command(.service($0)).encoded()[...]) }, to: 2)
    func relocate(_ members: String) throws {
      _ = try OfflineNodeOperations.relocate([cluster.directory(2)], to: MemberList(members)) {
        throw CommandFailure($0.joined())
      }
    }
    _ = try OfflineNodeOperations.lock(cluster.directory(2))  // Creates the lock file.
    let before = try Set(cluster.files(2).list(""))
    let error = #expect(throws: CommandFailure.self) { try relocate("1=new:1/new:2,2=h2:1/h2:2") }
    #expect(error?.message == "10.0.0.80 is pinned to node 1, which moves to new")
    #expect(try Set(cluster.files(2).list("")) == before)
    try relocate("1=h1:3/h1:4,2=new:1/new:2")
    #expect(try Set(cluster.files(2).list("")) != before)
    try cluster.corrupt(2, 3)
    #expect(throws: CommandFailure.self) { try relocate("1=new:1/new:2,2=h2:1/h2:2") }
  }

  @Test(
    "intact disks on readdressed machines need only an address update")
  func moved() throws {
    func configured(_ node: UInt64, _ peer: String) throws -> SurvivingReplica {
      var copy = Fixtures.replica(node, [0, 1])
      copy.configured = MemberEndpoints(
        id: NodeID(node), peerAddress: peer, clientAddress: "10.1.0.\(node):7379")
      return copy
    }
    // The membership names h1:1, h2:1 and h3:1.
    let plan = try RecoveryPlan([
      configured(1, "new1:1"), configured(2, "h2:1"), configured(3, "h3:2"),
    ])
    #expect(plan.moved.map(\.member.id) == [NodeID(1), NodeID(3)])
    let text = plan.lines(try RecoveredStoreState(plan)).joined(separator: "\n")
    #expect(text.contains("node 1 listens at new1:1, but the others expect it at h1:1"))
    #expect(!text.contains("start their nodes"))
    #expect(
      text.contains(
        "recover address n1 n2 n3 --members "
          + "1=new1:1/10.1.0.1:7379,2=h2:1/h2:2,3=h3:2/10.1.0.3:7379"))
    // Neither node counts as moved: a wildcard matches any address, and a host name may resolve to
    // the configured IP.
    let same = try RecoveryPlan([configured(1, "0.0.0.0:1"), configured(2, "10.0.0.2:1")])
    #expect(same.moved.isEmpty)
    #expect(
      same.lines(try RecoveredStoreState(same)).contains {
        $0.contains("their peer addresses")
      })
  }
}
