import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("A follower that responds before it has caught up")
struct LaggingFollowerTests {
  @Test("a watch does not report a write that the follower acknowledged before it")
  func watchAfterWrite() throws {
    var (trio, leader, followers) = Trio.led()
    let follower = followers[0]
    let put = trio.send(follower, .put("a", "1"))
    // Only the forwarded call and its response pass between the two.
    for _ in 0..<10 {
      for (from, outbound) in trio.takeInFlight() {
        if case .raft = outbound.frame, outbound.to.number == follower { continue }
        trio.turn(Int(outbound.to.number), [.frame(outbound.frame, from: from)])
      }
      for node in [leader, followers[1]] { trio.turn(node, trio[node].storage.work()) }
    }
    try #require(trio.isWritten(follower, put) && trio.stored(follower, "a") == nil)
    let call = ClientCall(.watch(WatchQuery(range: .all)), timeoutMilliseconds: .max)
    trio.step(follower, .subscribe(call, tag: 9), .wantsNews(tag: 9))
    trio.pass(.seconds(1))
    guard case .reply(let first)? = trio[follower].news[9]?.first else {
      Issue.record("the watch has not begun")
      return
    }
    #expect(first.body == .watching(from: trio[leader].replica.store.revision))
  }

  @Test("a request for a snapshot is answered when this node has the file")
  func snapshot() throws {
    var (trio, leader, followers) = Trio.led()
    trio.holdsSnapshots = true
    let tag = trio.call(followers[0], .takeSnapshot)
    trio.pass(.milliseconds(100))
    for node in [leader, followers[0]] {
      #expect(trio.reply(followers[0], tag) == nil)
      for case .write(let snapshot, _) in trio[node].snapshotJobs {
        trio.step(node, .snapshotWritten(snapshot, bytes: 100))
      }
    }
    let position = try #require(trio[followers[0]].replica.core.snapshot?.position)
    #expect(trio.reply(followers[0], tag)?.body == .snapshotTaken(position, bytes: 100))
  }
}
