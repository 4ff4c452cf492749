import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Reading evicted log entries back from disk")
struct LogReadBackTests {
  /// Three replicas that evict entry bodies as early as possible. One follower is isolated while 20
  /// keys are written.
  private static func lagging() -> (ReplicaTestCluster, leader: Int, lagging: Int, third: Int) {
    var limits = RaftCore.Limits()
    limits.bodyBytes = 0
    limits.readBackBytes = 200
    var replicas = ReplicaTestCluster { $0.consensus = Settings.lan.with(limits) }
    let leader = replicas.elect()
    let others = (1...3).filter { $0 != leader }
    replicas.isolate(others[0])
    for number in 1...20 { _ = replicas.call(leader, .put("k\(number)", "v\(number)")) }
    return (replicas, leader, others[0], others[1])
  }

  @Test("a lagging node catches up from the leader's disk without a snapshot")
  func lagging() {
    var (replicas, leader, lagging, _) = Self.lagging()
    #expect(replicas[leader].logReads.isEmpty)
    replicas.heal()
    replicas.advance(.seconds(2))
    let core = replicas[leader].replica.core
    #expect(
      replicas[lagging].replica.store.appliedIndex == replicas[leader].replica.store.appliedIndex)
    #expect(replicas[lagging].replica.store.stateHash == replicas[leader].replica.store.stateHash)
    #expect(core.isLeader && core.snapshot == nil)
    #expect(replicas[leader].logReads.count > 2 && replicas[leader].snapshotSends.isEmpty)
  }

  @Test("a leader with an unreadable log takes and sends a snapshot without a quorum")
  func unreadableLog() throws {
    var (replicas, leader, lagging, third) = Self.lagging()
    replicas.kill(third)
    replicas.failsLogReads = true
    let applied = replicas[leader].replica.store.appliedIndex
    replicas.heal()
    replicas.advance(.milliseconds(300))
    #expect(replicas[leader].replica.core.isLeader)
    #expect(replicas[leader].replica.store.appliedIndex == applied)
    let send = try #require(replicas[leader].snapshotSends.first)
    #expect(send.to == NodeID(UInt64(lagging)) && send.snapshot.position.index == applied)
    let taken = replicas[leader].events.filter {
      if case .wroteSnapshot = $0 { true } else { false }
    }
    #expect(taken.count == 1)
  }

  @Test("a slow read of a snapshot is not repeated, and a failed one is")
  func slowSnapshotRead() {
    var (replicas, leader, lagging, _) = Self.lagging()
    replicas.failsLogReads = true
    replicas.heal()
    replicas.advance(.seconds(5))
    #expect(replicas[leader].snapshotSends.count == 1)
    replicas.step(leader, .chunkRead(nil, to: NodeID(UInt64(lagging))))
    replicas.advance(.seconds(5))
    #expect(replicas[leader].snapshotSends.count == 2)
  }

  @Test("copies of a chunk do not wait in memory for a slow disk")
  func slowSnapshotWrite() throws {
    var (replicas, leader, lagging, _) = Self.lagging()
    replicas.failsLogReads = true
    replicas.heal()
    replicas.advance(.seconds(2))
    let send = try #require(replicas[leader].snapshotSends.first)
    let chunk = SnapshotChunk(snapshot: send.snapshot, offset: 0, size: 2, bytes: [1])
    for _ in 1...3 { replicas.step(leader, .chunkRead(chunk, to: send.to)) }
    #expect(replicas[lagging].storedChunks == [chunk])
    replicas.step(lagging, .chunkStored(send.snapshot.position, received: nil))
    replicas.step(leader, .chunkRead(chunk, to: send.to))
    #expect(replicas[lagging].storedChunks == [chunk, chunk])
  }

  @Test("corrupt records are rewritten from other nodes' disks")
  func corruptRecords() throws {
    var (replicas, leader, _, third) = Self.lagging()
    replicas.heal()
    replicas.advance(.seconds(2))
    let base = try #require(
      replicas[third].storage.entries.first { $0.payload.isCommand }?.position)
    let last = LogPosition(term: base.term, index: base.index + 2)
    replicas.step(third, .recordDamaged(first: base, last: last))
    replicas.advance(.milliseconds(100))
    #expect(replicas[third].events.contains(.restoredEntries(base, count: 3)))
    #expect(!replicas[leader].events.contains(.restoredEntries(base, count: 3)))
  }
}

extension Payload {
  fileprivate var isCommand: Bool { if case .command = self { true } else { false } }
}
