import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftTypes
import Replica
import Testing

@Suite("The snapshot at shutdown")
struct ShutdownSnapshotTests {
  private func stopped(puts: Int, isFull: Bool = false) throws -> (ReplicaTestCluster, Int) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let value = String(repeating: "v", count: 1 << 20)
    for number in 0..<puts { _ = replicas.call(leader, .put("key \(number)", value)) }
    replicas.advance(.milliseconds(200))
    let node = try #require(followers.first)
    #expect(replicas[node].replica.shutdownSnapshot == nil)
    if isFull { replicas.step(node, .diskFull(true)) }
    replicas.step(node, .stop)
    return (replicas, node)
  }

  @Test("a snapshot of all that was applied, from which its store is restored")
  func restores() throws {
    let (replicas, node) = try stopped(puts: 17)
    let replica = replicas[node].replica
    let (descriptor, view) = try #require(replica.shutdownSnapshot)
    #expect(descriptor.position.index == replica.store.appliedIndex)
    #expect(descriptor.stateHash == replica.store.stateHash)
    var decoder = SnapshotDecoder()
    for chunk in SnapshotEncoder(view) { try decoder.consume(chunk[...]) }
    let restored = try decoder.finish(stateHash: descriptor.stateHash)
    #expect(restored.appliedIndex == replica.store.appliedIndex)
  }

  @Test("none on a full disk, where the log may end below what was applied")
  func full() throws {
    let (replicas, node) = try stopped(puts: 17, isFull: true)
    #expect(replicas[node].replica.shutdownSnapshot == nil)
  }

  @Test("none, where little was applied since the last")
  func fewChanges() throws {
    let (replicas, node) = try stopped(puts: 3)
    #expect(replicas[node].replica.shutdownSnapshot == nil)
  }
}
