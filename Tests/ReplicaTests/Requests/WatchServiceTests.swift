import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Watches through the services")
struct WatchServiceTests {
  private final class WatchConsumer {
    var keys: [String] = []
    var error: ClientError?
    let watch: WatchSubscription

    init(
      _ prefix: String, _ options: WatchSubscription.Options = .init(), in context: RequestContext
    ) {
      watch = WatchSubscription(
        .watch(WatchQuery(range: .prefix(Bytes(prefix.utf8)))), options, in: context)
    }

    @discardableResult
    func pull() -> WatchConsumer {
      watch.next { [self] update in
        guard case .reply(let reply) = update else {
          if case .end(let reason) = update { error = reason }
          return
        }
        if case .changes(let revisions) = reply.body {
          keys += revisions.flatMap(\.events).map { String(decoding: $0.key, as: UTF8.self) }
        }
        pull()
      }
      return self
    }
  }

  private let cluster = APITestCluster()

  @Test("a watch that waits for a leader outlasts a loss of quorum, and misses nothing")
  func outage() {
    let context = cluster.context(at: cluster.follower)
    let waiting = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    let ordinary = WatchConsumer("a", in: context).pull()
    cluster.advance(.milliseconds(50))
    cluster.replicas.isolate(cluster.follower)
    cluster.apply(.put("a1"))
    cluster.advance(.seconds(12))
    #expect(ordinary.error?.code == .noQuorum && waiting.error == nil)
    #expect(cluster.replicas[cluster.follower].nextDeadline > cluster.now)
    let late = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.advance(.milliseconds(50))
    cluster.replicas.heal()
    cluster.advance(.seconds(1))
    cluster.apply(.put("a2"))
    #expect(waiting.keys == ["a1", "a2"] && late.keys.last == "a2")
  }

  @Test("a watch from now on a restarted node waits for it, and replays no old change")
  func afterRestart() {
    cluster.apply(.put("a1"))
    cluster.replicas.kill(cluster.follower)
    cluster.replicas.isolate(cluster.follower)
    cluster.replicas.start(cluster.follower)
    cluster.advance(.milliseconds(10))
    let context = cluster.context(at: cluster.follower)
    let waiting = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    let ordinary = WatchConsumer("a", in: context).pull()
    cluster.advance(.seconds(4))
    #expect(ordinary.error?.code == .noQuorum && waiting.error == nil)
    cluster.replicas.heal()
    cluster.advance(.seconds(1))
    cluster.apply(.put("a2"))
    #expect(waiting.keys == ["a2"])
  }

  @Test("a watch without a start revision begins although history was compacted while it waited")
  func compactedBeforeBegin() {
    let context = cluster.context(at: cluster.follower)
    cluster.replicas.isolate(cluster.follower)
    for _ in 0..<3 { cluster.apply(.put("a1")) }
    cluster.apply(.compact(cluster.store.revision))
    context.minIndex = cluster.store.appliedIndex
    let consumer = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.advance(.milliseconds(50))
    cluster.replicas.heal()
    cluster.advance(.seconds(1))
    cluster.apply(.put("a2"))
    #expect(consumer.error == nil && consumer.keys == ["a2"])
  }

  @Test("a removed node ends the watches that wait for a leader, and accepts no others")
  func removedNode() {
    let context = cluster.context(at: cluster.follower)
    let waiting = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.replicas.step(cluster.follower, .rejected(by: NodeID(UInt64(cluster.leader))))
    cluster.advance(.seconds(1))
    #expect(waiting.error == nil, "a peer that is only behind")
    cluster.replicas.isolate(cluster.follower)
    cluster.advance(.seconds(3))
    let late = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.advance(.milliseconds(50))
    #expect(waiting.error == .notMember && late.error == .notMember)
  }

  @Test("a permission that was revoked during the outage ends the watch before its next event")
  func revokedInOutage() {
    let context = cluster.context(at: cluster.follower)
    let consumer = WatchConsumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.advance(.milliseconds(50))
    cluster.replicas.isolate(cluster.follower)
    cluster.apply(.auth([.revoke(role: "app", from: "ann")]))
    cluster.apply(.put("a1"))
    cluster.advance(.seconds(11))
    cluster.replicas.heal()
    cluster.advance(.seconds(1))
    #expect(consumer.keys.isEmpty && consumer.error?.code == .permissionDenied)
  }

  @Test("a consumer that was busy when its watch ended is told")
  func endedWhileBusy() {
    let consumer = WatchConsumer("a", in: cluster.context(at: cluster.follower))
    consumer.watch.next { _ in }
    cluster.advance(.milliseconds(50))
    cluster.apply(.auth([.revoke(role: "app", from: "ann")]))
    #expect(consumer.pull().error?.code == .permissionDenied)
  }

  @Test("a lagging follower honors a new permission, for a watch and for a stale read")
  func laggingPermission() {
    cluster.replicas.isolate(cluster.follower)
    cluster.apply(.auth([APITestCluster.permit("b")]))
    cluster.replicas.heal()
    let context = cluster.context(at: cluster.follower)
    let (allowed, denied) = (
      WatchConsumer("b", in: context).pull(), WatchConsumer("c", in: context).pull()
    )
    var stale: ClientReply.Body?
    context.submit(.read(RangeQuery(range: .key(Bytes("b".utf8))), .stale)) { stale = $0.body }
    cluster.advance(.milliseconds(500))
    cluster.apply(.put("b1"))
    #expect((try? stale?.page()) != nil)
    #expect(allowed.keys == ["b1"] && denied.error?.code == .permissionDenied)
    #expect(cluster[cluster.follower].events.map(\.action) == ["watch"])
  }
}
