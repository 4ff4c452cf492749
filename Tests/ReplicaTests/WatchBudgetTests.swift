import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftTypes
import Testing

@testable import Replica

@Suite("The work of many watches is spread over steps")
struct WatchBudgetTests {
  private var replicas: ReplicaTestCluster
  private let leader: Int
  private let tags: ClosedRange<UInt64> = 1...200

  init() { (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.workPerStep = 4 } }

  private var updates: [WatchUpdate] { replicas[leader].watchUpdates.values.flatMap(\.self) }

  private mutating func open(progress: UInt32? = nil, timeout: UInt32 = .max) {
    for tag in tags {
      let range = KeyRange(start: [0x41, UInt8(tag)], end: .before([0x7a]))
      let query = WatchQuery(range: range, progress: progress)
      let call = ClientCall(.watch(query), timeoutMilliseconds: timeout)
      replicas.step(leader, .subscribe(call, tag: tag), .requestNext(tag: tag))
      replicas.step(leader, .requestNext(tag: tag))
      replicas[leader].watchUpdates[tag] = []
    }
  }

  /// Steps until every watch has an update, and expects a few in each step.
  private mutating func expectGradualUpdates() {
    #expect(updates.count < tags.count / 2)
    for _ in tags {
      let before = updates.count
      replicas.step(leader)
      // Each follower's response to a heartbeat causes another step.
      #expect(updates.count - before <= 3 * 4)
    }
    #expect(updates.count == tags.count)
  }

  @Test("timeouts and progress notifications", arguments: [true, false])
  mutating func timers(isTimeout: Bool) {
    open(progress: isTimeout ? nil : 10, timeout: isTimeout ? 10 : .max)
    replicas.now = replicas.now + .milliseconds(70)
    expectGradualUpdates()
  }

  @Test("no watch misses a write or skips it in a progress report while others are woken")
  mutating func writesDuringPass() {
    open()
    for key in ["b", "zz", "a"] { _ = replicas.call(leader, .put(key, "x")) }
    replicas.step(leader, .requestProgress(tag: tags.upperBound))
    for _ in 0..<3 { for tag in tags { replicas.step(leader, .requestNext(tag: tag)) } }
    for tag in tags {
      let keys = (replicas[leader].watchUpdates[tag] ?? []).flatMap { update -> [Bytes] in
        guard case .reply(let reply) = update, case .changes(let revisions) = reply.body else {
          return [[]]
        }
        return revisions.flatMap { $0.events.map(\.key) }
      }
      #expect(keys == (tag == tags.upperBound ? [[0x62], [0x61], []] : [[0x62], [0x61]]))
    }
  }

  @Test("a progress request does not wait for a pause in the writes")
  mutating func progressUnderWrites() {
    let call = ClientCall(.watch(WatchQuery(range: .all)), timeoutMilliseconds: .max)
    replicas.step(leader, .subscribe(call, tag: 1), .requestNext(tag: 1))
    _ = replicas.call(leader, .put("a", "x"))
    replicas.step(leader, .requestProgress(tag: 1))
    for _ in 0..<3 {
      _ = replicas.call(leader, .put("a", "x"))
      replicas.step(leader, .requestNext(tag: 1))
    }
    let order = updates.flatMap { update -> [String] in
      guard case .reply(let reply) = update else { return ["end"] }
      if case .progress(let revision) = reply.body { return ["progress \(revision.number)"] }
      guard case .changes(let revisions) = reply.body else { return [] }
      return revisions.map { "\($0.revision.number)" }
    }
    #expect(order == ["2", "3", "progress 3", "4", "5"])
  }

  @Test("throttled events are delivered later")
  mutating func throttled() {
    open()
    replicas[leader].replica.throttleWatches(true)
    _ = replicas.call(leader, .put("a", "x"))
    #expect(updates.isEmpty)
    replicas[leader].replica.throttleWatches(false)
    expectGradualUpdates()
  }

  @Test("a revoked watch gets no event, even before the recheck has reached it")
  func revocation() {
    let cluster = APITestCluster()
    let caller = cluster.context(at: cluster.leader).caller
    var (node, watches) = (cluster.replicas[cluster.leader].replica.state, WatchCoordinator())
    let tags = 0...UInt64(node.settings.limits.workPerStep)
    for tag in tags {
      let query = WatchQuery(range: .key([0x61, tag == tags.upperBound ? 0x61 : 0]))
      let call = ClientCall(.watch(query), timeoutMilliseconds: .max, caller: caller)
      watches.subscribe(call, tag, after: nil, &node)
    }
    for _ in 0..<2 { watches.requestNext(tags.upperBound, &node) }
    cluster.apply(.auth([.revoke(role: "app", from: "ann")]))
    cluster.apply(.put("aa"))
    node = cluster.replicas[cluster.leader].replica.state
    watches.beginStep(&node)
    watches.stateAdvanced(&node)
    let denials = node.effects.notifications.count {
      if case .end(let error?) = $0.body { error.code == .permissionDenied } else { false }
    }
    #expect(denials == tags.count && node.effects.notifications.count == denials)
  }

  @Test("a canceled watch leaves no timer")
  func canceledTimer() {
    var table = WatchTable()
    let watch = Watch(
      query: WatchQuery(range: .all), mode: .events, minIndex: .zero,
      position: WatchPosition(Revision(1)), nextDeadline: replicas.now)
    table.add(watch, 1)
    table.remove(1)
    #expect(table.nextDeadline == .distantFuture)
  }
}
