import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Watches on a node")
struct WatchTests {
  private func query(_ prefix: String, from: UInt64? = nil, progress: UInt32? = nil) -> WatchQuery {
    WatchQuery(
      range: .prefix(Bytes(prefix.utf8)), from: from.map { Revision($0) }, progress: progress)
  }

  private func startWatch(
    _ replicas: inout ReplicaTestCluster, _ node: Int, _ query: WatchQuery, tag: UInt64 = 1,
    timeout: UInt32 = .max
  ) {
    let call = ClientCall(.watch(query), timeoutMilliseconds: timeout)
    replicas.step(node, .subscribe(call, tag: tag), .requestNext(tag: tag))
  }

  /// Drains a watch and returns the keys of its events.
  private func receivedKeys(_ replicas: inout ReplicaTestCluster, _ node: Int, tag: UInt64 = 1)
    -> [String]
  {
    var keys: [String] = []
    while let update = replicas[node].watchUpdates[tag]?.first {
      replicas[node].watchUpdates[tag]?.removeFirst()
      if case .reply(let reply) = update, case .changes(let revisions) = reply.body {
        keys += revisions.flatMap { $0.events.map { String(decoding: $0.key, as: UTF8.self) } }
      }
      replicas.step(node, .requestNext(tag: tag))
    }
    return keys
  }

  @Test("a watch that has not started keeps its position")
  func positionKept() {
    var table = WatchTable()
    for (tag, hasStarted) in [(1, false), (2, true)] as [(UInt64, Bool)] {
      var watch = Watch(
        query: query("a"), mode: .events, minIndex: .zero,
        position: WatchPosition(Revision(4)), nextDeadline: .distantFuture)
      watch.hasStarted = hasStarted
      table.add(watch, tag)
    }
    table.notifiedRevision = Revision(9)
    for tag in [1, 2] as [UInt64] { table.advanceToNotifiedRevision(tag) }
    #expect(table[1]?.position.revision == Revision(4))
    #expect(table[2]?.position.revision == Revision(9))
  }

  @Test("a write with many watchers reaches a few in each step, and each of them once")
  func manyWatchers() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.workPerStep = 10 }
    for tag in 1...100 as ClosedRange<UInt64> {
      startWatch(&replicas, leader, query("a"), tag: tag)
      #expect(receivedKeys(&replicas, leader, tag: tag) == [])
    }
    _ = replicas.call(leader, .put("a", String(repeating: "x", count: 10_000)))
    var served = replicas[leader].watchUpdates.values.count { !$0.isEmpty }
    #expect(served < 50)
    for _ in 0..<100 {
      replicas.step(leader)
      let now = replicas[leader].watchUpdates.values.count { !$0.isEmpty }
      #expect(now - served <= 2)
      served = now
    }
    for tag in 1...100 as ClosedRange<UInt64> {
      #expect(receivedKeys(&replicas, leader, tag: tag) == ["a"])
    }
  }

  @Test("a wait that expires before it is served does not skip the change")
  func expiredWait() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.workPerStep = 1 }
    let before = replicas[leader].replica.store.revision
    let wait = ClientRequest.awaitChange(RangeQuery(range: .key([0x61])), after: before)
    for tag in 1...200 as ClosedRange<UInt64> {
      replicas.step(
        leader, .subscribe(ClientCall(wait, timeoutMilliseconds: tag > 150 ? 1 : 5000), tag: tag),
        .requestNext(tag: tag)
      )
    }
    _ = replicas.call(leader, .put("a", "x"))
    replicas.now = replicas.now + .milliseconds(100)
    replicas.step(leader)
    let expired = replicas[leader].watchUpdates.values.compactMap { updates -> Revision? in
      guard case .reply(let reply)? = updates.first, case .progress = reply.body else { return nil }
      return reply.header.revision
    }
    #expect(!expired.isEmpty && expired.allSatisfy { $0 == before })
  }

  @Test("every node delivers events for the watched keys only", arguments: [true, false])
  func changes(atLeader: Bool) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let node = atLeader ? leader : followers[0]
    startWatch(&replicas, node, query("a/"))
    #expect(receivedKeys(&replicas, node) == [])
    for key in ["a/1", "b/1", "a/2", "a"] { _ = replicas.call(leader, .put(key, "x")) }
    replicas.advance(.milliseconds(50))
    #expect(receivedKeys(&replicas, node) == ["a/1", "a/2"])
  }

  @Test("events for a busy client are neither lost nor buffered")
  func busy() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    startWatch(&replicas, leader, query(""))
    for number in 0..<5 { _ = replicas.call(leader, .put("k\(number)", "x")) }
    #expect(replicas[leader].watchUpdates[1]?.count == 1)
    #expect(receivedKeys(&replicas, leader) == (0..<5).map { "k\($0)" })
  }

  @Test("a watch resumes on another node after the last revision that it saw")
  func resumed() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let start = replicas[leader].replica.store.revision.number
    for number in 0..<4 { _ = replicas.call(leader, .put("k\(number)", "x")) }
    replicas.advance(.milliseconds(50))
    startWatch(&replicas, followers[1], query("k", from: start + 3))
    #expect(receivedKeys(&replicas, followers[1]) == ["k2", "k3"])
  }

  @Test("progress is reported periodically, and only for delivered revisions")
  func progress() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    startWatch(&replicas, leader, query("quiet", progress: 200))
    _ = receivedKeys(&replicas, leader)
    _ = replicas.call(leader, .put("loud", "x"))
    replicas.advance(.milliseconds(400))
    let newest = replicas[leader].replica.store.revision
    guard case .reply(let reply)? = replicas[leader].watchUpdates[1]?.first else {
      Issue.record("nothing was told")
      return
    }
    #expect(reply.body == .progress(newest))
    for _ in 0..<3 {
      replicas[leader].watchUpdates[1] = []
      replicas.step(leader, .requestNext(tag: 1))
      replicas.advance(.milliseconds(300))
      #expect(replicas[leader].watchUpdates[1]?.count == 1)
    }
  }

  @Test("requested progress is reported immediately, after the events that it covers")
  func progressOnRequest() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    startWatch(&replicas, leader, query("a"))
    _ = receivedKeys(&replicas, leader)
    for key in ["b", "a", "b"] { _ = replicas.call(leader, .put(key, "x")) }
    replicas.step(leader, .requestProgress(tag: 1))
    // The event was delivered, and the client has not requested more.
    #expect(replicas[leader].watchUpdates[1]?.count == 1)
    #expect(receivedKeys(&replicas, leader) == ["a"])
    _ = replicas.call(leader, .put("b", "x"))
    let newest = replicas[leader].replica.store.revision
    replicas.step(leader, .requestProgress(tag: 1))
    guard case .reply(let reply)? = replicas[leader].watchUpdates[1]?.last else {
      Issue.record("nothing was told")
      return
    }
    #expect(reply.body == .progress(newest))
  }

  @Test("a watch ends at its timeout, even if its client was busy")
  func timeout() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for tag: UInt64 in [1, 2] { startWatch(&replicas, leader, query("a"), tag: tag, timeout: 500) }
    replicas.step(leader, .requestNext(tag: 1))
    replicas.advance(.milliseconds(400))
    #expect(replicas[leader].watchUpdates[1]?.count == 1)
    replicas.advance(.milliseconds(200))
    #expect(
      replicas[leader].watchUpdates[1]?.last == .end(nil)
        && replicas[leader].watchUpdates[2]?.count == 1)
    replicas.step(leader, .requestNext(tag: 2))
    #expect(replicas[leader].watchUpdates[2]?.last == .end(nil))
  }

  @Test("a node that has lost the cluster ends its watches, and begins none; an election does not")
  func cutOff() {
    var (replicas, _, followers) = ReplicaTestCluster.withLeader()
    let node = followers[0]
    startWatch(&replicas, node, query("a", progress: 200))
    startWatch(&replicas, node, query("a"), tag: 2)
    _ = receivedKeys(&replicas, node)
    replicas.isolate(node)
    func hasEnded(_ tag: UInt64) -> Bool {
      guard case .end(let error?)? = replicas[node].watchUpdates[tag]?.last else { return false }
      return error.code == .noQuorum && error.retryable
    }
    for _ in 0..<10 {
      replicas.advance(.milliseconds(100))
      replicas.step(node, .requestNext(tag: 1))
    }
    #expect(!hasEnded(1))
    for _ in 0..<40 {
      replicas.advance(.milliseconds(100))
      replicas.step(node, .requestNext(tag: 1))
    }
    #expect(hasEnded(1) && !hasEnded(2))
    // The second watch's client was busy and only now requests an update.
    replicas.step(node, .requestNext(tag: 2))
    startWatch(&replicas, node, query("a"), tag: 3)
    #expect(hasEnded(2) && hasEnded(3))
    replicas.heal()
    replicas.advance(.seconds(2))
    startWatch(&replicas, node, query("a"), tag: 4)
    #expect(!hasEnded(4) && replicas[node].watchUpdates[4]?.isEmpty == false)
  }

  @Test("a compacted start revision ends the watch and names the oldest valid one")
  func compacted() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for number in 0..<4 { _ = replicas.call(leader, .put("k", "\(number)")) }
    let newest = replicas[leader].replica.store.revision
    _ = replicas.call(leader, .write(Command(.compact(newest)).encoded()[...]))
    startWatch(&replicas, leader, query("k", from: 2))
    guard case .end(let error?)? = replicas[leader].watchUpdates[1]?.first else {
      Issue.record("it did not end")
      return
    }
    #expect(error.code == .compacted && error.message.contains("\(newest.number)"))
  }

  @Test("a wait for a key needs no history, unless the key has gone")
  func valueAfterCompaction() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("old", "1"))
    let old = replicas[leader].replica.store.revision
    for number in 0..<4 { _ = replicas.call(leader, .put("k", "\(number)")) }
    let newest = replicas[leader].replica.store.revision
    _ = replicas.call(leader, .write(Command(.compact(newest)).encoded()[...]))
    func wait(for key: String, after: Revision, _ tag: UInt64) {
      let read = RangeQuery(range: .key(Bytes(key.utf8)))
      replicas.step(
        leader,
        .subscribe(
          ClientCall(.awaitChange(read, after: after), timeoutMilliseconds: 5000), tag: tag),
        .requestNext(tag: tag))
    }
    func receivedItems(_ tag: UInt64) -> [KeyValue]? {
      guard case .reply(let reply)? = replicas[leader].watchUpdates[tag]?.first,
        case .range(let range) = reply.body
      else { return nil }
      return range.items
    }
    wait(for: "k", after: old, 1)
    wait(for: "old", after: old, 2)
    wait(for: "gone", after: old, 3)
    wait(for: "gone", after: newest, 4)
    wait(for: "k", after: Revision(.max), 5)
    wait(for: "flag", after: Revision(0), 6)
    #expect(receivedItems(6) == nil)
    _ = replicas.call(leader, .put("flag", "up"))
    replicas.advance(.milliseconds(50))
    #expect(receivedItems(6)?.count == 1)
    #expect(receivedItems(1)?.first?.modRevision == newest)
    #expect(receivedItems(3)?.isEmpty == true)
    #expect(receivedItems(2) == nil && receivedItems(4) == nil && receivedItems(5) == nil)
    _ = replicas.call(leader, .put("old", "2"))
    replicas.advance(.milliseconds(50))
    #expect(receivedItems(2)?.first?.value == Bytes("2".utf8) && receivedItems(4) == nil)
  }

  @Test("a wait from a revision that a restore lost gets the restored state, and a watch an error")
  func lostRevision() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    var tag: UInt64 = 0
    func update(_ request: ClientRequest) -> WatchUpdate? {
      tag += 1
      let call = ClientCall(request, timeoutMilliseconds: 5000)
      replicas.step(leader, .subscribe(call, tag: tag), .requestNext(tag: tag))
      return replicas[leader].watchUpdates[tag]?.first
    }
    func items(of key: String, after: Revision) -> Int? {
      let read = RangeQuery(range: .key(Bytes(key.utf8)))
      guard case .reply(let reply)? = update(.awaitChange(read, after: after)),
        case .range(let range) = reply.body
      else { return nil }
      return range.items.count
    }
    func write(_ request: ClientRequest) -> Revision {
      _ = replicas.call(leader, request)
      return replicas[leader].replica.store.revision
    }
    func compactAll() {
      _ = write(.write(Command(.compact(write(.put("other", "2")))).encoded()[...]))
    }
    let (written, seen) = (write(.put("k", "1")), write(.put("other", "1")))
    compactAll()
    #expect(items(of: "k", after: seen) == nil, "compaction alone loses no write")
    let lost = Revision(seen.number + 100)
    // The same jump as `Store.resume` makes.
    let resumed = write(
      .write(Command(.raiseRevision(Revision(1_798_000_000_000_000))).encoded()[...]))
    for _ in 0..<2 {
      #expect(items(of: "k", after: lost) == 1 && items(of: "missing", after: lost) == 0)
      #expect(items(of: "k", after: written) == nil && items(of: "k", after: resumed) == nil)
      guard case .end(let error)? = update(.watch(query("k", from: lost.number + 1))) else {
        Issue.record("the watch was started")
        return
      }
      #expect(error?.code == .compacted)
      compactAll()
    }
  }

  @Test("every revision that a restore skips counts as lost, even if the clock was set back")
  func skippedRevisions() {
    var store = Store()
    for second: UInt32 in [1_798_000_000, 1_798_000_001, 5] {
      let next = store.revision.next
      store.resume(at: second)
      let (last, current) = (Revision(store.revision.number - 1), store.revision)
      let lost: [Bool] = [next, last, current].map { store.mayHaveLost($0) }
      #expect(lost == [true, true, false])
    }
  }

  @Test("a wait for one key ends with its change, or after its time")
  func value() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("k", "1"))
    let revision = replicas[leader].replica.store.revision
    let read = RangeQuery(range: .key(Bytes("k".utf8)))
    for tag: UInt64 in [1, 2] {
      let after = tag == 1 ? revision : revision.next
      let call = ClientCall(.awaitChange(read, after: after), timeoutMilliseconds: 300)
      replicas.step(leader, .subscribe(call, tag: tag), .requestNext(tag: tag))
    }
    _ = replicas.call(leader, .put("k", "2"))
    replicas.advance(.milliseconds(500))
    guard case .reply(let reply)? = replicas[leader].watchUpdates[1]?.first,
      case .range(let range) = reply.body
    else {
      Issue.record("nothing came")
      return
    }
    #expect(range.items.first?.value == Bytes("2".utf8))
    guard case .reply(let late)? = replicas[leader].watchUpdates[2]?.first,
      case .progress = late.body
    else {
      Issue.record("the wait did not end")
      return
    }
  }
}
