import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("§6.4 Reads")
struct ReadTests {
  @Test("every node reads what was acknowledged before")
  func linearizable() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    for number in [leader] + followers {
      let read1 = replicas.call(number, .get("a"))
      #expect(replicas.reply(number, read1)?.value == "1")
    }
  }

  @Test("a lease read is local on a leader that enables it, and linearizable elsewhere")
  func lease() {
    for isEnabled in [true, false] {
      var (replicas, leader, followers) = ReplicaTestCluster.withLeader {
        $0.consensus = $0.consensus.with(leaseReads: isEnabled)
      }
      _ = replicas.call(leader, .put("a", "1"))
      replicas.advance(.milliseconds(100))
      let sent = replicas.sent.count
      let read = replicas.call(leader, .get("a", .lease))
      #expect(replicas.reply(leader, read)?.value == "1")
      #expect((replicas.sent.count == sent) == isEnabled)
      #expect(replicas[leader].replica.leaseReads == (isEnabled ? 1 : 0))
      let other = replicas.call(followers[0], .get("a", .lease))
      #expect(replicas.reply(followers[0], other)?.value == "1")
      #expect(replicas[leader].replica.leaseReads == (isEnabled ? 1 : 0))
    }
  }

  @Test("an isolated, deposed leader fails linearizable reads")
  func deposed() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    let read = replicas.call(leader, .get("a"), timeout: 1500)
    replicas.advance(.milliseconds(1200))
    _ = replicas.call(followers[0], .put("a", "2"))
    replicas.advance(.milliseconds(700))
    #expect(replicas.reply(leader, read)?.value == nil)
    #expect(replicas.error(leader, read)?.outcome == .notApplied)
  }

  @Test("a read that must not be older than an index waits until it is applied")
  func minIndex() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    replicas.cutLinks.insert([UInt64(leader), UInt64(follower)])
    _ = replicas.call(leader, .put("a", "1"))
    let index = replicas[leader].replica.store.appliedIndex
    let read = replicas.send(follower, .get("a", .stale), minIndex: index)
    #expect(replicas.reply(follower, read) == nil)
    replicas.heal()
    replicas.advance(.seconds(3))
    #expect(replicas.reply(follower, read)?.value == "1")
  }

  @Test("a wait for an index that never comes ends in time and had no effect")
  func minIndexTimeout() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let far = LogIndex(1_000_000)
    let read = replicas.send(leader, .get("a", .stale), minIndex: far, timeout: 100)
    replicas.advance(.milliseconds(200))
    #expect(replicas.error(leader, read)?.code == .timeout)
    #expect(replicas.error(leader, read)?.outcome == .notApplied)
  }

  @Test("reads that have ended wait for nothing any more, whatever index they named")
  func endedReads() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for _ in 0..<50 {
      _ = replicas.send(leader, .get("a", .stale), minIndex: LogIndex(.max), timeout: 1)
    }
    let longRead = replicas.send(leader, .get("a", .stale), minIndex: LogIndex(.max), timeout: 1000)
    #expect(replicas[leader].replica.requests.waitingReads.count == 51)
    replicas.advance(.milliseconds(50))
    #expect(replicas[leader].replica.requests.waitingReads.count == 1)
    #expect(replicas.error(leader, longRead) == nil)
    replicas.advance(.seconds(1))
    #expect(replicas[leader].replica.requests.waitingReads.isEmpty)
    #expect(replicas.error(leader, longRead)?.code == .timeout)
  }

  @Test("pitfall 21: after a restart a stale read waits, and so does a linearizable one")
  func afterRestart() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    _ = replicas.call(leader, .put("a", "1"))
    let acknowledged = replicas[leader].replica.store.appliedIndex
    replicas.kill(follower)
    replicas.isolate(follower)
    replicas.start(follower)
    let stale = replicas.call(follower, .get("a", .stale))
    let fresh = replicas.call(follower, .get("a"), timeout: 3000)
    #expect(replicas.reply(follower, stale) == nil)
    #expect(replicas.reply(follower, fresh) == nil)
    replicas.heal()
    replicas.advance(.seconds(2))
    #expect(replicas.reply(follower, stale)?.header.index ?? .zero >= acknowledged)
    #expect(replicas.reply(follower, fresh)?.value == "1")
  }

  @Test("pitfall 15: what waited only for this node's own flush is committed by the flush alone")
  func lateFlush() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.isolate(followers[0])
    replicas[leader].storage.isStalled = true
    let write = replicas.call(leader, .put("a", "1"))
    #expect(replicas.reply(leader, write) == nil)
    replicas.isolate(followers[1])
    replicas[leader].storage.isStalled = false
    replicas.settle()
    #expect(replicas.isWritten(leader, write))
  }
}
