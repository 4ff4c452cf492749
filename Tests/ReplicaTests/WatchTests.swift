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

  private func follow(
    _ trio: inout Trio, _ node: Int, _ query: WatchQuery, tag: UInt64 = 1, timeout: UInt32 = .max
  ) {
    let call = ClientCall(.watch(query), timeoutMilliseconds: timeout)
    trio.step(node, .subscribe(call, tag: tag), .wantsNews(tag: tag))
  }

  /// The keys that were told, asking for more as long as there is any.
  private func told(_ trio: inout Trio, _ node: Int, tag: UInt64 = 1) -> [String] {
    var keys: [String] = []
    while let news = trio[node].news[tag]?.first {
      trio[node].news[tag]?.removeFirst()
      if case .reply(let reply) = news, case .changes(let revisions) = reply.body {
        keys += revisions.flatMap { $0.events.map { String(decoding: $0.key, as: UTF8.self) } }
      }
      trio.step(node, .wantsNews(tag: tag))
    }
    return keys
  }

  @Test("a watch that was told nothing yet keeps its place, whatever the others have seen")
  func placeKept() {
    var table = WatchTable()
    for (tag, hasBegun) in [(1, false), (2, true)] as [(UInt64, Bool)] {
      var watch = Watch(
        query: query("a"), purpose: .events, minIndex: .zero,
        position: WatchPosition(Revision(4)), alarm: .distantFuture)
      watch.hasBegun = hasBegun
      table.add(watch, tag)
    }
    table.seen = Revision(9)
    for tag in [1, 2] as [UInt64] { table.skip(tag) }
    #expect(table[1]?.position.revision == Revision(4))
    #expect(table[2]?.position.revision == Revision(9))
  }

  @Test("a write with many watchers reaches a few in each step, and each of them once")
  func manyWatchers() {
    var (trio, leader, _) = Trio.led { $0.limits.workAtOnce = 10 }
    for tag in 1...100 as ClosedRange<UInt64> {
      follow(&trio, leader, query("a"), tag: tag)
      #expect(told(&trio, leader, tag: tag) == [])
    }
    _ = trio.call(leader, .put("a", String(repeating: "x", count: 10_000)))
    var served = trio[leader].news.values.count { !$0.isEmpty }
    #expect(served < 50)
    for _ in 0..<100 {
      trio.step(leader)
      let now = trio[leader].news.values.count { !$0.isEmpty }
      #expect(now - served <= 2)
      served = now
    }
    for tag in 1...100 as ClosedRange<UInt64> { #expect(told(&trio, leader, tag: tag) == ["a"]) }
  }

  @Test("a wait that expires before it is served does not skip the change")
  func expiredWait() {
    var (trio, leader, _) = Trio.led { $0.limits.workAtOnce = 1 }
    let before = trio[leader].replica.store.revision
    let wait = ClientRequest.awaitChange(RangeQuery(range: .key([0x61])), after: before)
    for tag in 1...200 as ClosedRange<UInt64> {
      trio.step(
        leader, .subscribe(ClientCall(wait, timeoutMilliseconds: 1), tag: tag), .wantsNews(tag: tag)
      )
    }
    _ = trio.call(leader, .put("a", "x"))
    trio.now = trio.now + .milliseconds(100)
    trio.step(leader)
    let expired = trio[leader].news.values.compactMap { news -> Revision? in
      guard case .reply(let reply)? = news.first, case .progress = reply.body else { return nil }
      return reply.stamp.revision
    }
    #expect(!expired.isEmpty && expired.allSatisfy { $0 == before })
  }

  @Test("every node tells what it applies, and nothing of other keys", arguments: [true, false])
  func changes(atLeader: Bool) {
    var (trio, leader, followers) = Trio.led()
    let node = atLeader ? leader : followers[0]
    follow(&trio, node, query("a/"))
    #expect(told(&trio, node) == [])
    for key in ["a/1", "b/1", "a/2", "a"] { _ = trio.call(leader, .put(key, "x")) }
    trio.pass(.milliseconds(50))
    #expect(told(&trio, node) == ["a/1", "a/2"])
  }

  @Test("what happens while the client is busy is not lost, and not kept for it")
  func busy() {
    var (trio, leader, _) = Trio.led()
    follow(&trio, leader, query(""))
    for number in 0..<5 { _ = trio.call(leader, .put("k\(number)", "x")) }
    #expect(trio[leader].news[1]?.count == 1)
    #expect(told(&trio, leader) == (0..<5).map { "k\($0)" })
  }

  @Test("a watch goes on at another node behind the last revision it saw")
  func resumed() {
    var (trio, leader, followers) = Trio.led()
    let start = trio[leader].replica.store.revision.number
    for number in 0..<4 { _ = trio.call(leader, .put("k\(number)", "x")) }
    trio.pass(.milliseconds(50))
    follow(&trio, followers[1], query("k", from: start + 3))
    #expect(told(&trio, followers[1]) == ["k2", "k3"])
  }

  @Test("progress is told only of what was told, and from time to time")
  func progress() {
    var (trio, leader, _) = Trio.led()
    follow(&trio, leader, query("quiet", progress: 200))
    _ = told(&trio, leader)
    _ = trio.call(leader, .put("loud", "x"))
    trio.pass(.milliseconds(400))
    let newest = trio[leader].replica.store.revision
    guard case .reply(let reply)? = trio[leader].news[1]?.first else {
      Issue.record("nothing was told")
      return
    }
    #expect(reply.body == .progress(newest))
    for _ in 0..<3 {
      trio[leader].news[1] = []
      trio.step(leader, .wantsNews(tag: 1))
      trio.pass(.milliseconds(300))
      #expect(trio[leader].news[1]?.count == 1)
    }
  }

  @Test("who asks for progress hears of it at once, and behind the events that it promises")
  func progressOnRequest() {
    var (trio, leader, _) = Trio.led()
    follow(&trio, leader, query("a"))
    _ = told(&trio, leader)
    for key in ["b", "a", "b"] { _ = trio.call(leader, .put(key, "x")) }
    trio.step(leader, .wantsProgress(tag: 1))
    // The event is on its way to the client, which has not asked for more.
    #expect(trio[leader].news[1]?.count == 1)
    #expect(told(&trio, leader) == ["a"])
    _ = trio.call(leader, .put("b", "x"))
    let newest = trio[leader].replica.store.revision
    trio.step(leader, .wantsProgress(tag: 1))
    guard case .reply(let reply)? = trio[leader].news[1]?.last else {
      Issue.record("nothing was told")
      return
    }
    #expect(reply.body == .progress(newest))
  }

  @Test("a watch ends when its time is over, also for who was busy then")
  func timeout() {
    var (trio, leader, _) = Trio.led()
    for tag: UInt64 in [1, 2] { follow(&trio, leader, query("a"), tag: tag, timeout: 500) }
    trio.step(leader, .wantsNews(tag: 1))
    trio.pass(.milliseconds(400))
    #expect(trio[leader].news[1]?.count == 1)
    trio.pass(.milliseconds(200))
    #expect(trio[leader].news[1]?.last == .end(nil) && trio[leader].news[2]?.count == 1)
    trio.step(leader, .wantsNews(tag: 2))
    #expect(trio[leader].news[2]?.last == .end(nil))
  }

  @Test("a node that has lost the cluster ends its watches, and begins none; an election does not")
  func cutOff() {
    var (trio, _, followers) = Trio.led()
    let node = followers[0]
    follow(&trio, node, query("a", progress: 200))
    follow(&trio, node, query("a"), tag: 2)
    _ = told(&trio, node)
    trio.isolate(node)
    func hasEnded(_ tag: UInt64) -> Bool {
      guard case .end(let error?)? = trio[node].news[tag]?.last else { return false }
      return error.code == .noQuorum && error.retryable
    }
    for _ in 0..<10 {
      trio.pass(.milliseconds(100))
      trio.step(node, .wantsNews(tag: 1))
    }
    #expect(!hasEnded(1))
    for _ in 0..<40 {
      trio.pass(.milliseconds(100))
      trio.step(node, .wantsNews(tag: 1))
    }
    #expect(hasEnded(1) && !hasEnded(2))
    // It was busy, and asks only now.
    trio.step(node, .wantsNews(tag: 2))
    follow(&trio, node, query("a"), tag: 3)
    #expect(hasEnded(2) && hasEnded(3))
    trio.heal()
    trio.pass(.seconds(2))
    follow(&trio, node, query("a"), tag: 4)
    #expect(!hasEnded(4) && trio[node].news[4]?.isEmpty == false)
  }

  @Test("a start that is forgotten ends the watch, with the revision that works")
  func compacted() {
    var (trio, leader, _) = Trio.led()
    for number in 0..<4 { _ = trio.call(leader, .put("k", "\(number)")) }
    let newest = trio[leader].replica.store.revision
    _ = trio.call(leader, .write(Command(.compact(newest)).encoded()[...]))
    follow(&trio, leader, query("k", from: 2))
    guard case .end(let error?)? = trio[leader].news[1]?.first else {
      Issue.record("it did not end")
      return
    }
    #expect(error.code == .compacted && error.message.contains("\(newest.next.number)"))
  }

  @Test("a wait for a key needs no history, unless the key has gone")
  func valueAfterCompaction() {
    var (trio, leader, _) = Trio.led()
    _ = trio.call(leader, .put("old", "1"))
    let old = trio[leader].replica.store.revision
    for number in 0..<4 { _ = trio.call(leader, .put("k", "\(number)")) }
    let newest = trio[leader].replica.store.revision
    _ = trio.call(leader, .write(Command(.compact(newest)).encoded()[...]))
    func wait(for key: String, after: Revision, _ tag: UInt64) {
      let read = RangeQuery(range: .key(Bytes(key.utf8)))
      trio.step(
        leader,
        .subscribe(
          ClientCall(.awaitChange(read, after: after), timeoutMilliseconds: 5000), tag: tag),
        .wantsNews(tag: tag))
    }
    func told(_ tag: UInt64) -> [KeyValue]? {
      guard case .reply(let reply)? = trio[leader].news[tag]?.first,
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
    #expect(told(6) == nil)
    _ = trio.call(leader, .put("flag", "up"))
    trio.pass(.milliseconds(50))
    #expect(told(6)?.count == 1)
    #expect(told(1)?.first?.modRevision == newest)
    #expect(told(3)?.isEmpty == true)
    #expect(told(2) == nil && told(4) == nil && told(5) == nil)
    _ = trio.call(leader, .put("old", "2"))
    trio.pass(.milliseconds(50))
    #expect(told(2)?.first?.value == Bytes("2".utf8) && told(4) == nil)
  }

  @Test("a wait for one key ends with its change, or after its time")
  func value() {
    var (trio, leader, _) = Trio.led()
    _ = trio.call(leader, .put("k", "1"))
    let revision = trio[leader].replica.store.revision
    let read = RangeQuery(range: .key(Bytes("k".utf8)))
    for tag: UInt64 in [1, 2] {
      let after = tag == 1 ? revision : revision.next
      let call = ClientCall(.awaitChange(read, after: after), timeoutMilliseconds: 300)
      trio.step(leader, .subscribe(call, tag: tag), .wantsNews(tag: tag))
    }
    _ = trio.call(leader, .put("k", "2"))
    trio.pass(.milliseconds(500))
    guard case .reply(let reply)? = trio[leader].news[1]?.first, case .range(let range) = reply.body
    else {
      Issue.record("nothing came")
      return
    }
    #expect(range.items.first?.value == Bytes("2".utf8))
    guard case .reply(let late)? = trio[leader].news[2]?.first, case .progress = late.body else {
      Issue.record("the wait did not end")
      return
    }
  }
}
