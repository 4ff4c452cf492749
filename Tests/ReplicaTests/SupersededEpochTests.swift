import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing
import WriteAheadLog

@Suite("A node that a later recovery epoch supersedes")
struct SupersededEpochTests {
  private let supersession = SupersedingEpoch(by: ClusterID(7, epoch: 2), at: NodeID(2))

  private func isRejected(_ replicas: ReplicaTestCluster, _ node: Int, _ tag: UInt64) -> Bool {
    replicas.error(node, tag).map { $0.isSuperseded && $0.outcome == .notApplied } ?? false
  }

  @Test("a leader releases the VIP at once, and rejects even a write of the same step")
  func leader() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let last = replicas[leader].replica.core.log.last
    replicas.stepOnce(
      leader,
      [
        .superseded(supersession),
        .call(ClientCall(.put("a", "1"), timeoutMilliseconds: 99), tag: 99),
      ]
    )
    #expect(isRejected(replicas, leader, 99))
    #expect(!replicas[leader].replica.holdsAddress && !replicas[leader].replica.core.isLeader)
    replicas.advance(.seconds(3))
    #expect(replicas.leader != leader && replicas[leader].replica.core.log.last == last)
  }

  @Test("a follower forwards nothing, and serves only stale reads")
  func follower() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.milliseconds(200))
    let node = followers[0]
    replicas.step(node, .superseded(supersession))
    let requests: [ClientRequest] = [
      .put("a", "2"), .get("a"), .get("a", .lease), .takeSnapshot, .transferLeadership(to: nil),
      .write(Command(.lease(.revoke(LeaseID(1)))).encoded()[...]),
    ]
    for request in requests {
      let tag = replicas.call(node, request)
      #expect(isRejected(replicas, node, tag), "\(request)")
    }
    let stale = replicas.call(node, .get("a", .stale))
    #expect(replicas.reply(node, stale)?.value == "1" && replicas.stored(leader, "a") == "1")
  }

  @Test("a leader that has not seen the later epoch cannot commit or be elected with its help")
  func noHelp() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.kill(followers[0])
    replicas.step(followers[1], .superseded(supersession))
    let tag = replicas.call(leader, .put("a", "1"))
    replicas.advance(.seconds(6))
    #expect(!replicas.isWritten(leader, tag) && replicas.leader == nil)
    #expect(!replicas[leader].replica.holdsAddress)
  }

  @Test("it stays out after a restart, with its state, and returns when the epoch is dismissed")
  func restart() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.milliseconds(200))
    for node in 1...3 { replicas.step(node, .superseded(supersession)) }
    for node in 1...3 { replicas.kill(node) }
    for node in 1...3 { replicas.start(node) { $0.supersession = supersession } }
    replicas.advance(.seconds(3))
    #expect(replicas.leader == nil && replicas.stored(1, "a") == "1")
    let rejected = replicas.call(1, .put("a", "2"))
    #expect(isRejected(replicas, 1, rejected))
    for node in 1...3 { replicas.step(node, .superseded(nil)) }
    let next = replicas.elect()
    let accepted = replicas.call(next, .put("a", "3"))
    #expect(replicas.isWritten(next, accepted))
  }

  @Test("its watches end, so that their clients turn to another endpoint")
  func watches() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let call = ClientCall(.watch(WatchQuery(range: .all)), timeoutMilliseconds: 5000)
    replicas.step(leader, .subscribe(call, tag: 99), .requestNext(tag: 99))
    replicas.step(leader, .requestNext(tag: 99), .superseded(supersession))
    replicas.advance(.milliseconds(20))
    guard case .end(let error)? = replicas[leader].watchUpdates[99]?.last else {
      Issue.record("the watch is still open")
      return
    }
    #expect(error?.isSuperseded == true)
  }

  @Test("it releases its service addresses")
  func serviceAddresses() {
    var cluster = ServiceAddressTestCluster(seed: 1, [ServiceAddressTestCluster.service(101)])
    let address = ServiceAddressTestCluster.address(101)
    let isHeld = cluster.waitUntil(.seconds(2)) { $0.holders(address).count == 1 }
    for node in 1...3 { cluster.replicas.step(node, .superseded(supersession)) }
    cluster.advance(.seconds(3))
    #expect(isHeld && cluster.holders(address).isEmpty)
    #expect((1...3).allSatisfy { cluster.replicas[$0].replica.heldServiceAddresses.isEmpty })
  }
}
