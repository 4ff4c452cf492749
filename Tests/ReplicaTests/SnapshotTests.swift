import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Snapshots at the leader's marks")
struct SnapshotTests {
  private func written(_ jobs: [SnapshotJob]) -> [(SnapshotDescriptor, StoreView)] {
    jobs.compactMap { job in
      if case .write(let descriptor, let view) = job { (descriptor, view) } else { nil }
    }
  }

  @Test("every node snapshots at the same index, with the same hash and bytes")
  func identicalSnapshots() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(200))
    let snapshots = (1...3).flatMap { written(replicas[$0].snapshotJobs) }
    #expect(snapshots.count == 3)
    #expect(Set(snapshots.map(\.0)).count == 1)
    #expect(Set(snapshots.map { Array(SnapshotEncoder($0.1)) }).count == 1)
  }

  @Test("an applied mark is reported to Raft in the same step, other entries in the next")
  func reportsApplied() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    // Prevent the other follower and the snapshot writer from triggering another step.
    replicas.isolate(followers[1])
    replicas.holdsSnapshots = true
    let tag = replicas.call(leader, .put("a", "1"))
    #expect(replicas.isWritten(leader, tag) && replicas[leader].replica.hasApplied)
    replicas.step(leader, .timePassed)
    #expect(!replicas[leader].replica.hasApplied)
    _ = replicas.call(leader, .takeSnapshot)
    #expect(!replicas[leader].replica.hasApplied)
    #expect(
      replicas[leader].replica.reportedChecksum
        == replicas[leader].replica.snapshots.scheduler.newest)
    #expect(replicas[leader].replica.reportedChecksum != nil)
  }

  @Test("the operator's call is answered once this node's snapshot is written")
  func answered() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    let tag = replicas.call(leader, .takeSnapshot)
    #expect(replicas.reply(leader, tag) == nil)
    replicas.holdsSnapshots = false
    replicas.settle()
    guard case .snapshotTaken? = replicas.reply(leader, tag)?.body else {
      Issue.record("no answer: \(String(describing: replicas.reply(leader, tag)))")
      return
    }
  }

  @Test("a call that comes while a snapshot is written gets the next one, not a timeout")
  func requestedWhileWriting() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    let first = replicas.call(leader, .takeSnapshot)
    _ = replicas.call(leader, .put("a", "1"))
    let second = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(200))
    #expect(replicas.reply(leader, first) == nil && replicas.reply(leader, second) == nil)
    replicas.holdsSnapshots = false
    replicas.settle()
    replicas.advance(.milliseconds(200))
    guard case .snapshotTaken(let earlier, _)? = replicas.reply(leader, first)?.body,
      case .snapshotTaken(let later, _)? = replicas.reply(leader, second)?.body
    else {
      Issue.record("no answer: \(String(describing: replicas.reply(leader, second)))")
      return
    }
    #expect(earlier.index < later.index)
  }

  @Test("a leader whose mark was overwritten proposes the next one when it leads again")
  func overwrittenMark() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    _ = replicas.call(leader, .takeSnapshot, timeout: 100)
    #expect(replicas[leader].replica.snapshots.scheduler.isProposed)
    replicas.advance(.seconds(2))
    #expect(!replicas[leader].replica.core.isLeader)
    let successor = try #require(followers.first { replicas[$0].replica.core.isLeader })
    replicas.heal()
    replicas.advance(.milliseconds(500))
    _ = replicas.call(successor, .transferLeadership(to: NodeID(UInt64(leader))))
    replicas.advance(.milliseconds(500))
    #expect(replicas[leader].replica.core.isLeader)
    let tag = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(100))
    guard case .snapshotTaken? = replicas.reply(leader, tag)?.body else {
      Issue.record("no answer: \(String(describing: replicas.reply(leader, tag)))")
      return
    }
  }

  @Test("a snapshot that could not be written says so, and the next mark tries again")
  func failed() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    let tag = replicas.call(leader, .takeSnapshot)
    let (descriptor, _) = try #require(written(replicas[leader].snapshotJobs).first)
    replicas[leader].snapshotJobs = []
    replicas.step(leader, .snapshotFailed(descriptor.position))
    #expect(replicas.error(leader, tag)?.code == .diskFull)
    replicas.holdsSnapshots = false
    let again = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(100))
    #expect(replicas.reply(leader, again) != nil && replicas.error(leader, again) == nil)
  }

  @Test("a request fails at once, and names the node, if that node's disk is full")
  func fullDisk() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for number in followers + [leader] {
      replicas[number].storage.isStalled = true
      replicas.step(number, .diskFull(true))
    }
    let tag = replicas.call(followers[0], .takeSnapshot, timeout: 60_000)
    let error = replicas.error(followers[0], tag)
    #expect(error?.code == .diskFull && error?.retryable == false)
    #expect(error?.message.contains("node \(leader)") == true)
  }

  @Test("a request fails soon if the followers do not store its mark")
  func uncommittedMark() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for number in followers { replicas[number].storage.isStalled = true }
    let tag = replicas.call(leader, .takeSnapshot, timeout: 60_000)
    replicas.advance(.seconds(6))
    #expect(replicas.error(leader, tag)?.message.contains("disks that are full") == true)
  }

  @Test("a mark is proposed by itself when enough was applied")
  func due() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.minSnapshotEntries = 10 }
    for number in 0..<30 { _ = replicas.call(leader, .put("k", "\(number)")) }
    #expect(replicas[leader].storage.snapshot != nil)
    #expect(replicas[leader].replica.core.snapshot != nil)
  }

  @Test("pitfall 37: a view cut at a mark has a whole transaction or nothing of it")
  func atomic() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    let puts = (0..<100).map {
      Transaction.Step.put(Put(key: Array("k\($0)".utf8)[...], value: [1]))
    }
    let transaction = Transaction(compare: [], success: puts, failure: [])
    let command = Command(.transaction(transaction)).encoded()[...]
    // The snapshot mark and the transaction are in flight at the same time.
    _ = replicas.send(leader, .takeSnapshot)
    _ = replicas.send(leader, .write(command))
    replicas.settle()
    let (descriptor, view) = try #require(written(replicas[leader].snapshotJobs).first)
    let store = FakeStorage.load(view, descriptor)
    let query = RangeQuery(range: .prefix(Array("k".utf8)[...]), content: .countOnly)
    let count = try store.read(query).count
    #expect(count == 0 || count == 100)
    #expect(store.appliedIndex == descriptor.position.index)
    #expect(store.stateHash == descriptor.stateHash)
  }

  @Test("pitfall 57: a restart from a snapshot and the later log loses nothing")
  func restart() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    for number in 0..<5 { _ = replicas.call(leader, .put("a", "\(number)")) }
    _ = replicas.call(leader, .takeSnapshot)
    for number in 5..<9 { _ = replicas.call(leader, .put("a", "\(number)")) }
    replicas.advance(.milliseconds(200))
    let before = replicas[follower].replica.store
    replicas.kill(follower)
    replicas.start(follower)
    #expect(replicas[follower].replica.store.appliedIndex > .zero)
    replicas.advance(.seconds(1))
    let after = replicas[follower].replica.store
    #expect(after.revision >= before.revision)
    #expect(replicas.stored(follower, "a") == "8")
    replicas.advance(.milliseconds(200))
    #expect(
      replicas[follower].replica.store.stateHash
        == replicas[replicas.leader ?? leader].replica.store.stateHash)
  }

  /// Two snapshots of the leader, in which "a" is 0 and then 1.
  private func twoSnapshots(
    of leader: Int, _ replicas: inout ReplicaTestCluster
  ) throws -> [(SnapshotDescriptor, Store)] {
    try (0..<2).map { number in
      _ = replicas.call(leader, .put("a", "\(number)"))
      _ = replicas.call(leader, .takeSnapshot)
      let (descriptor, view) = try #require(replicas[leader].storage.snapshot)
      return (descriptor, FakeStorage.load(view, descriptor))
    }
  }

  @Test("pitfall 36: of two received snapshots that are ready in one turn the newer is installed")
  func twoAtOnce() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let lagging = followers[0]
    replicas.isolate(lagging)
    let received = try twoSnapshots(of: leader, &replicas)
    let inputs = received.map { ReplicaInput.snapshotLoaded($0.0, $0.1) }
    for order in [inputs, inputs.reversed()] {
      var fork = replicas
      fork.stepOnce(lagging, order)
      #expect(fork[lagging].replica.store.appliedIndex == received[1].0.position.index)
      #expect(fork.stored(lagging, "a") == "1")
    }
  }

  @Test("pitfall 36: of two states that are ready in one turn consensus may take either")
  func eitherOfTwo() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.isolate(followers[0])
    let received = try twoSnapshots(of: leader, &replicas)
    for chosen in received {
      var replica = replicas[followers[0]].replica
      var snapshots = SnapshotCoordinator()
      for (descriptor, store) in received { snapshots.loaded(descriptor, store, &replica.state) }
      snapshots.install(chosen.0, &replica.state)
      #expect(replica.store.appliedIndex == chosen.0.position.index)
      #expect(snapshots.received.isEmpty)
    }
  }

  @Test("a received state that does not have the hash it names is refused")
  func wrongHash() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .takeSnapshot)
    let (good, view) = try #require(replicas[leader].storage.snapshot)
    let wrong = SnapshotDescriptor(
      position: good.position, logTime: good.logTime, membership: good.membership,
      cluster: good.cluster, stateHash: good.stateHash ^ 1)
    replicas.isolate(followers[0])
    replicas.kill(followers[0])
    replicas[followers[0]].storage = FakeStorage(genesis: ReplicaTestCluster.genesis)
    replicas.start(followers[0])
    let before = replicas[followers[0]].replica.store.appliedIndex
    let effects = replicas.step(followers[0], .snapshotLoaded(wrong, FakeStorage.load(view, good)))
    #expect(effects.events.contains { if case .rejectedSnapshot = $0 { true } else { false } })
    #expect(replicas[followers[0]].replica.store.appliedIndex == before)
  }

  @Test("pitfall 39: while a snapshot is being written, heartbeats and writes go on")
  func writingDoesNotBlock() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.holdsSnapshots = true
    _ = replicas.call(leader, .takeSnapshot)
    let term = replicas[leader].replica.core.term
    replicas.advance(.seconds(5))
    #expect(replicas[leader].replica.core.term == term)
    let done = replicas.call(leader, .put("a", "1"))
    #expect(replicas.isWritten(leader, done))
  }
}
