import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing

@Suite("Snapshots of an idle cluster")
struct IdleSnapshotTests {
  private static func withLeader() -> (ReplicaTestCluster, Int) {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.minIdleBytes = 1000 }
    replicas.holdsSnapshots = true
    return (replicas, leader)
  }

  private func put(_ replicas: inout ReplicaTestCluster, _ leader: Int, _ key: String, bytes: Int) {
    _ = replicas.call(leader, .put(key, String(repeating: "v", count: bytes)))
  }

  private func written(_ replicas: ReplicaTestCluster, _ node: Int) -> [LogPosition] {
    replicas[node].snapshotJobs.compactMap { job in
      if case .write(let descriptor, _) = job { descriptor.position } else { nil }
    }
  }

  /// Completes the node's pending snapshot write.
  private func finish(_ replicas: inout ReplicaTestCluster, _ node: Int) throws {
    guard case .write(let descriptor, _)? = replicas[node].snapshotJobs.first else {
      Issue.record("nothing is being written")
      return
    }
    replicas[node].snapshotJobs.removeFirst()
    replicas.step(node, .snapshotWritten(descriptor, bytes: 100))
    replicas.settle()
  }

  @Test(
    "two seconds after the last command, all nodes snapshot once at the same index",
    .optimized)
  func quiet() {
    var (replicas, leader) = Self.withLeader()
    put(&replicas, leader, "a", bytes: 2000)
    replicas.advance(.milliseconds(1900))
    #expect((1...3).allSatisfy { written(replicas, $0).isEmpty })
    replicas.advance(.milliseconds(300))
    let positions = (1...3).map { written(replicas, $0) }
    #expect(positions.allSatisfy { $0.count == 1 } && Set(positions.joined()).count == 1)
    replicas.advance(.seconds(10))
    #expect((1...3).map { written(replicas, $0) } == positions)
  }

  @Test("the leader asks to be stepped when the mark is due, and not before")
  func deadline() {
    var (replicas, leader) = Self.withLeader()
    replicas.holdsSnapshots = false
    put(&replicas, leader, "a", bytes: 2000)
    let due = replicas.now + .seconds(2)
    var wakeups = 0
    while replicas.now < due {
      replicas.advance(.milliseconds(5))
      wakeups += replicas[leader].nextDeadline <= replicas.now ? 1 : 0
    }
    replicas.advance(.milliseconds(50))
    #expect(replicas[leader].replica.core.snapshot != nil)
    #expect(wakeups == 0)
  }

  @Test("no snapshot during continuous writes, or after few changes", .optimized)
  func busy() {
    var (replicas, leader) = Self.withLeader()
    for number in 0..<10 {
      put(&replicas, leader, "k\(number)", bytes: 500)
      replicas.advance(.milliseconds(1500))
    }
    #expect(written(replicas, leader).isEmpty)
    var (other, first) = Self.withLeader()
    put(&other, first, "a", bytes: 500)
    other.advance(.seconds(10))
    #expect(written(other, first).isEmpty)
  }

  @Test("heavy reads postpone the snapshot, and light reads do not")
  func reads() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader {
      $0.limits.minIdleBytes = 1000
      $0.limits.idleCalls = 4
    }
    replicas.holdsSnapshots = true
    put(&replicas, leader, "a", bytes: 2000)
    for _ in 0..<10 {
      for _ in 0..<4 { _ = replicas.call(leader, .get("a")) }
      replicas.advance(.milliseconds(1500))
    }
    #expect(written(replicas, leader).isEmpty)
    _ = replicas.call(leader, .get("a"))
    replicas.advance(.milliseconds(600))
    #expect(written(replicas, leader).count == 1)
  }

  @Test("none for less than an eighth of the state, so that bursts do not write it over and over")
  func smallFraction() throws {
    var (replicas, leader) = Self.withLeader()
    put(&replicas, leader, "a", bytes: 20_000)
    replicas.advance(.seconds(3))
    for node in 1...3 { try finish(&replicas, node) }
    put(&replicas, leader, "b", bytes: 2000)
    replicas.advance(.seconds(3))
    #expect(written(replicas, leader).isEmpty)
    put(&replicas, leader, "c", bytes: 1000)
    replicas.advance(.seconds(3))
    #expect((1...3).allSatisfy { written(replicas, $0).count == 1 })
  }

  @Test("a mark that comes while a snapshot is being written waits for it; only the newest does")
  func waits() throws {
    var (replicas, leader) = Self.withLeader()
    let follower = leader % 3 + 1
    _ = replicas.call(leader, .takeSnapshot)
    for number in 0..<3 {
      try finish(&replicas, leader)
      put(&replicas, leader, "k\(number)", bytes: 10)
      _ = replicas.call(leader, .takeSnapshot)
      replicas.advance(.milliseconds(200))
    }
    let newest = written(replicas, leader)
    #expect(newest.count == 1 && written(replicas, follower).count == 1)
    #expect(newest != written(replicas, follower))
    try finish(&replicas, follower)
    #expect(written(replicas, follower) == newest)
    try finish(&replicas, follower)
    #expect(written(replicas, follower).isEmpty)
  }

  @Test("a stop gives up the snapshot that is being written, and leaves one of the whole state")
  func stopped() throws {
    var (replicas, leader) = Self.withLeader()
    let node = leader % 3 + 1
    put(&replicas, leader, "a", bytes: 2000)
    _ = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(200))
    #expect(written(replicas, node).count == 1)
    replicas.step(node, .stop)
    let (descriptor, _) = try #require(replicas[node].replica.shutdownSnapshot)
    #expect(descriptor.position.index == replicas[node].replica.store.appliedIndex)
  }
}
