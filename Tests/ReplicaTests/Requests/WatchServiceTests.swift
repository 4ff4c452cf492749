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
  private final class Consumer {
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
    func pull() -> Consumer {
      watch.next { [self] news in
        guard case .reply(let reply) = news else {
          if case .end(let reason) = news { error = reason }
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

  private let cluster = ServedTrio()

  @Test("a watch that waits for a leader outlasts a loss of quorum, and misses nothing")
  func outage() {
    let context = cluster.context(at: cluster.follower)
    let waiting = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    let ordinary = Consumer("a", in: context).pull()
    cluster.pass(.milliseconds(50))
    cluster.trio.isolate(cluster.follower)
    cluster.apply(.put("a1"))
    cluster.pass(.seconds(12))
    #expect(ordinary.error?.code == .noQuorum && waiting.error == nil)
    #expect(cluster.trio[cluster.follower].nextDeadline > cluster.now)
    let late = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.pass(.milliseconds(50))
    cluster.trio.heal()
    cluster.pass(.seconds(1))
    cluster.apply(.put("a2"))
    #expect(waiting.keys == ["a1", "a2"] && late.keys.last == "a2")
  }

  @Test("a watch from now on a restarted node waits for it, and replays no old change")
  func afterRestart() {
    cluster.apply(.put("a1"))
    cluster.trio.kill(cluster.follower)
    cluster.trio.isolate(cluster.follower)
    cluster.trio.start(cluster.follower)
    cluster.pass(.milliseconds(10))
    let context = cluster.context(at: cluster.follower)
    let waiting = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    let ordinary = Consumer("a", in: context).pull()
    cluster.pass(.seconds(4))
    #expect(ordinary.error?.code == .noQuorum && waiting.error == nil)
    cluster.trio.heal()
    cluster.pass(.seconds(1))
    cluster.apply(.put("a2"))
    #expect(waiting.keys == ["a2"])
  }

  @Test("a watch without a start revision begins although history was compacted while it waited")
  func compactedBeforeBegin() {
    let context = cluster.context(at: cluster.follower)
    cluster.trio.isolate(cluster.follower)
    for _ in 0..<3 { cluster.apply(.put("a1")) }
    cluster.apply(.compact(cluster.store.revision))
    context.minIndex = cluster.store.appliedIndex
    let consumer = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.pass(.milliseconds(50))
    cluster.trio.heal()
    cluster.pass(.seconds(1))
    cluster.apply(.put("a2"))
    #expect(consumer.error == nil && consumer.keys == ["a2"])
  }

  @Test("a removed node ends the watches that wait for a leader, and accepts no others")
  func removedNode() {
    let context = cluster.context(at: cluster.follower)
    let waiting = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.trio.step(cluster.follower, .rejected(by: NodeID(UInt64(cluster.leader))))
    cluster.pass(.seconds(1))
    #expect(waiting.error == nil, "a peer that is only behind")
    cluster.trio.isolate(cluster.follower)
    cluster.pass(.seconds(3))
    let late = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.pass(.milliseconds(50))
    #expect(waiting.error == .notMember && late.error == .notMember)
  }

  @Test("a permission that was revoked during the outage ends the watch before its next event")
  func revokedInOutage() {
    let context = cluster.context(at: cluster.follower)
    let consumer = Consumer("a", .init(waitsForLeader: true), in: context).pull()
    cluster.pass(.milliseconds(50))
    cluster.trio.isolate(cluster.follower)
    cluster.apply(.rights([.revoke(role: "app", from: "ann")]))
    cluster.apply(.put("a1"))
    cluster.pass(.seconds(11))
    cluster.trio.heal()
    cluster.pass(.seconds(1))
    #expect(consumer.keys.isEmpty && consumer.error?.code == .permissionDenied)
  }

  @Test("a consumer that was busy when its watch ended is told")
  func endedWhileBusy() {
    let consumer = Consumer("a", in: cluster.context(at: cluster.follower))
    consumer.watch.next { _ in }
    cluster.pass(.milliseconds(50))
    cluster.apply(.rights([.revoke(role: "app", from: "ann")]))
    #expect(consumer.pull().error?.code == .permissionDenied)
  }

  @Test("a lagging follower honors a new permission, for a watch and for a stale read")
  func laggingPermission() {
    cluster.trio.isolate(cluster.follower)
    cluster.apply(.rights([ServedTrio.permit("b")]))
    cluster.trio.heal()
    let context = cluster.context(at: cluster.follower)
    let (allowed, denied) = (Consumer("b", in: context).pull(), Consumer("c", in: context).pull())
    var stale: ClientReply.Body?
    context.submit(.read(RangeQuery(range: .key(Bytes("b".utf8))), .stale)) { stale = $0.body }
    cluster.pass(.milliseconds(500))
    cluster.apply(.put("b1"))
    #expect((try? stale?.page()) != nil)
    #expect(allowed.keys == ["b1"] && denied.error?.code == .permissionDenied)
    #expect(cluster[cluster.follower].events.map(\.action) == ["watch"])
  }
}
