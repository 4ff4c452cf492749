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
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    let put = replicas.send(follower, .put("a", "1"))
    // Drop Raft messages to the follower, but deliver the forwarded call and its response.
    for _ in 0..<10 {
      for (from, outbound) in replicas.takeInFlight() {
        if case .raft = outbound.frame, outbound.to.number == follower { continue }
        replicas.stepOnce(Int(outbound.to.number), [.frame(outbound.frame, from: from)])
      }
      for node in [leader, followers[1]] {
        replicas.stepOnce(node, replicas[node].storage.runPendingJobs())
      }
    }
    try #require(replicas.isWritten(follower, put) && replicas.stored(follower, "a") == nil)
    let call = ClientCall(.watch(WatchQuery(range: .all)), timeoutMilliseconds: .max)
    replicas.step(follower, .subscribe(call, tag: 9), .requestNext(tag: 9))
    replicas.advance(.seconds(1))
    guard case .reply(let first)? = replicas[follower].watchUpdates[9]?.first else {
      Issue.record("the watch has not begun")
      return
    }
    #expect(first.body == .watching(from: replicas[leader].replica.store.revision))
  }

  @Test("a request for a snapshot is answered when this node has the file")
  func snapshot() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    let tag = replicas.call(followers[0], .takeSnapshot)
    replicas.advance(.milliseconds(100))
    for node in [leader, followers[0]] {
      #expect(replicas.reply(followers[0], tag) == nil)
      for case .write(let snapshot, _) in replicas[node].snapshotJobs {
        replicas.step(node, .snapshotWritten(snapshot, bytes: 100))
      }
    }
    let position = try #require(replicas[followers[0]].replica.core.snapshot?.position)
    #expect(replicas.reply(followers[0], tag)?.body == .snapshotTaken(position, bytes: 100))
  }
}
