import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Locks and elections through the services")
struct LockServiceTests {
  private let cluster = APITestCluster()

  private func acquire(
    _ name: String = "a", _ lease: LockAcquisition.Lease, scope: LockQueue.EntryKeyFilter = .prefix,
    _ options: LockWaiter.Options = .init(), in context: RequestContext? = nil,
    for span: TimeSpan = .milliseconds(100)
  ) -> APITestCluster.PendingResult<LockAcquisition.Grant> {
    let acquisition = LockAcquisition(LockQueue(Bytes(name.utf8), scope: scope), lease: lease)
    return cluster.run(context ?? cluster.context(at: cluster.follower), for: span) {
      LockWaiter.acquire(acquisition, options, in: $0, $1)
    }
  }

  private func existing(_ id: UInt64) -> LockAcquisition.Lease { .existing(cluster.grant(id)) }

  @Test("a waiter has two watches however often the leader proclaims, and none afterwards")
  func watchCount() {
    #expect(acquire("a", existing(1)).value != nil)
    let waiter = acquire("a", existing(2))
    for round in 0..<10 { cluster.apply(.put("a/1", "\(round)", lease: LeaseID(1))) }
    #expect(waiter.result == nil && cluster.replicas[cluster.follower].replica.watchCount == 2)
    cluster.apply(.lease(.revoke(LeaseID(1))))
    #expect(waiter.value?.key == Bytes("a/2".utf8))
    #expect(cluster.openResourceCount == 0)
  }

  @Test(
    "a request that is abandoned at any step leaves nothing", arguments: 0..<5 as Range<UInt64>,
    [false, true])
  func abandoned(steps: UInt64, ownsLease: Bool) {
    _ = acquire("a", existing(1))
    let lease = ownsLease ? .new(LeaseID(2), timeToLive: 60_000, idempotencyKey: nil) : existing(2)
    let context = cluster.context(at: cluster.follower)
    _ = acquire("a", lease, in: context, for: .milliseconds(5 * steps))
    context.end()
    cluster.advance(.milliseconds(100))
    #expect(cluster.keys("a/") == ["a/1"] && cluster.openResourceCount == 0)
    #expect((cluster.store.lease(LeaseID(2)) == nil) == ownsLease)
  }

  @Test("a waiter keeps its position through handovers more frequent than its renewals")
  func frequentHandovers() {
    _ = acquire("a", existing(1))
    let lease = LockAcquisition.Lease.new(LeaseID(2), timeToLive: 3_000, idempotencyKey: [1])
    for _ in 0..<12 {
      let context = cluster.context(at: cluster.follower)
      let waiter = acquire("a", lease, in: context, for: .milliseconds(500))
      #expect(waiter.result == nil && cluster.keys("a/") == ["a/1", "a/2"])
      context.interrupt(.redirect)
      context.end()
    }
  }

  @Test("a waiter that leaves during an outage is removed afterwards")
  func abandonedInOutage() {
    _ = acquire("a", existing(1))
    let context = cluster.context(at: cluster.follower)
    _ = acquire("a", existing(2), in: context)
    cluster.replicas.isolate(cluster.follower)
    context.end()
    // Longer than a call's timeout, so that the first attempt fails.
    cluster.advance(.seconds(15))
    #expect(cluster.keys("a/") == ["a/1", "a/2"])
    cluster.replicas.heal()
    cluster.advance(.seconds(4))
    #expect(cluster.keys("a/") == ["a/1"] && cluster.openResourceCount == 0)
  }

  @Test("giving up at one node does not take the lock that the client got at another")
  func retriedElsewhere() {
    _ = acquire("a", existing(1))
    let first = cluster.context(at: cluster.follower)
    _ = acquire("a", existing(2), in: first)
    let second = acquire("a", .existing(LeaseID(2)), in: cluster.context(at: cluster.other))
    first.end()
    cluster.advance(.milliseconds(100))
    cluster.apply(.lease(.revoke(LeaseID(1))))
    #expect(second.value != nil && cluster.keys("a/") == ["a/2"])
  }

  @Test("a waiter outlasts a loss of quorum, unless it has set a limit")
  func outage() {
    _ = acquire("a", existing(1))
    let unlimited = acquire("a", existing(2))
    let limited = acquire("a", existing(3), .init(outageTolerance: .seconds(1)))
    for node in 1...2 { cluster.replicas.isolate(node) }
    cluster.advance(.seconds(15))
    #expect(unlimited.result == nil && limited.error?.code == .noQuorum)
    cluster.replicas.heal()
    cluster.advance(.seconds(3))
    cluster.apply(.lease(.revoke(LeaseID(1))))
    #expect(unlimited.value != nil && cluster.keys("a/") == ["a/2"])
  }

  @Test("a waiter's new lease is renewed while it waits, and revoked when the wait is over")
  func waitEnds() {
    _ = acquire("a", existing(1))
    let lease = LockAcquisition.Lease.new(LeaseID(2), timeToLive: 1000, idempotencyKey: nil)
    let waiter = acquire("a", lease, .init(wait: .seconds(4)), for: .seconds(3))
    #expect(waiter.result == nil && cluster.keys("a/") == ["a/1", "a/2"])
    cluster.advance(.milliseconds(1200))
    #expect(waiter.error?.code == .locked && cluster.keys("a/") == ["a/1"])
    #expect(cluster.openResourceCount == 0)
  }

  @Test("more waiters than a node has scans keep their positions through a loss of quorum")
  func manyWaiters() {
    let waiters = (1...320).map { acquire("a", existing($0), for: .milliseconds(20)) }
    cluster.replicas.isolate(cluster.follower)
    cluster.advance(.seconds(8))
    cluster.replicas.heal()
    cluster.advance(.seconds(3))
    #expect(waiters.compactMap(\.error).isEmpty && cluster.keys("a/").count == 320)
  }

  @Test("a lock without a value keeps that of the campaign with the same lease")
  func keepsValue() throws {
    let lease = existing(1)
    for value in [Bytes("me".utf8), nil] {
      let queue = LockQueue(Bytes("a".utf8), scope: .prefix)
      let outcome = cluster.run(cluster.context(at: cluster.follower)) {
        LockWaiter.acquire(LockAcquisition(queue, value: value, lease: lease), .init(), in: $0, $1)
      }
      #expect(outcome.value != nil)
    }
    let item = try cluster.store.read(RangeQuery(range: .key(Bytes("a/1".utf8)))).items.first
    #expect(item?.value == Bytes("me".utf8) && item?.version == 1)
  }

  @Test("a waiter at a removed node fails")
  func removedNode() {
    _ = acquire("a", existing(1))
    let waiter = acquire("a", existing(2))
    cluster.replicas.isolate(cluster.follower)
    cluster.replicas.step(cluster.follower, .rejected(by: NodeID(UInt64(cluster.leader))))
    cluster.advance(.seconds(10))
    #expect(waiter.error == .notMember)
  }

  @Test("a denied request names the prefix, and leaves no lease", arguments: [nil, "retry"])
  func denied(idempotencyKey: String?) {
    let lease = LockAcquisition.Lease.new(
      LeaseID(2), timeToLive: 60_000, idempotencyKey: idempotencyKey.map { Bytes($0.utf8) })
    let error = acquire("b", lease).error
    #expect(error?.code == .permissionDenied && error?.message.contains("'b/'") == true)
    #expect(cluster.store.lease(LeaseID(2)) == nil && cluster.openResourceCount == 0)
  }

  @Test("a nested name blocks only under etcd's prefix rule")
  func scopes() {
    _ = acquire("a/b", existing(1))
    let noWait = LockWaiter.Options(wait: .seconds(0))
    #expect(acquire("a", existing(2), scope: .prefix, noWait).error?.code == .locked)
    #expect(acquire("a", existing(3), scope: .direct, noWait).value != nil)
  }

  @Test("an observer with a restricted user sees every leader")
  func observer() {
    let context = cluster.context(at: cluster.follower)
    let observer = ElectionObserver(
      LockQueue(Bytes("a".utf8), scope: .direct), .init(), in: context)
    var leaders: [LeaseID?] = []
    func pull() {
      observer.next { event in
        guard case .changes(let changes) = event else { return }
        leaders += changes.map { $0.leader?.lease }
        pull()
      }
    }
    pull()
    for id in 1...2 as ClosedRange<UInt64> { _ = acquire("a", existing(id)) }
    for id in 1...2 as ClosedRange<UInt64> { cluster.apply(.lease(.revoke(LeaseID(id)))) }
    #expect(leaders == [nil, LeaseID(1), LeaseID(2), nil])
    context.end()
    cluster.advance(.milliseconds(10))
    #expect(cluster.openResourceCount == 0)
  }
}
