import BinaryCodec
import ClientProtocol
import Determinism
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Membership calls and quarantine")
struct MembershipTests {
  private static let fourth = Member(
    id: NodeID(4), incarnation: DiskIncarnation(4), peerAddress: "p4:1", clientAddress: "c4:1")

  private func view(_ replicas: ReplicaTestCluster, _ node: Int, _ tag: UInt64) -> MembershipView? {
    if case .membership(let view)? = replicas.reply(node, tag)?.body { view } else { nil }
  }

  @Test("a change is answered once its first configuration is committed, at any node")
  func change() {
    for atLeader in [true, false] {
      var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
      let node = atLeader ? leader : followers[0]
      let tag = replicas.call(node, .changeMembership(.addLearner(Self.fourth)))
      #expect(view(replicas, node, tag)?.membership.learners == [NodeID(4)])
      #expect(view(replicas, node, tag)?.isCommitted == true)
    }
  }

  @Test("an invalid change is rejected as not applied and not retryable")
  func rejected() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for change: MembershipChange in [
      .add(ReplicaTestCluster.membership.members[NodeID(2)] ?? Self.fourth), .remove(NodeID(9)),
      .promote(NodeID(1)), .demote(NodeID(7)),
    ] {
      let tag = replicas.call(leader, .changeMembership(change))
      #expect(replicas.error(leader, tag)?.code == .badRequest)
      #expect(replicas.error(leader, tag)?.outcome == .notApplied)
      #expect(replicas.error(leader, tag)?.retryable == false)
    }
  }

  @Test("while another change is on its way, one is refused and may be repeated")
  func underWay() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for follower in followers { replicas[follower].storage.isStalled = true }
    _ = replicas.call(leader, .changeMembership(.addLearner(Self.fourth)))
    let tag = replicas.call(leader, .changeMembership(.demote(NodeID(UInt64(followers[0])))))
    #expect(replicas.error(leader, tag)?.code == .changeUnderWay)
    #expect(replicas.error(leader, tag)?.retryable == true)
  }

  @Test("a follower's answer about the membership is the leader's, with everybody's progress")
  func queryAtFollower() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let tag = replicas.call(followers[0], .membership)
    let view = view(replicas, followers[0], tag)
    #expect(view?.leader == NodeID(UInt64(leader)))
    #expect(view?.matches.keys == [NodeID(1), NodeID(2), NodeID(3)])
    #expect(view?.matches.values.allSatisfy { $0 == view?.last } == true)
  }

  @Test("a change whose leader lost it is made by the next leader, once")
  func leaderLost() {
    var (replicas, old, _) = ReplicaTestCluster.withLeader()
    replicas.isolate(old)
    let tag = replicas.send(old, .changeMembership(.addLearner(Self.fourth)), timeout: 30_000)
    replicas.settle()
    replicas.advance(.seconds(3))
    #expect(replicas.reply(old, tag) == nil)
    replicas.heal()
    replicas.advance(.seconds(3))
    #expect(view(replicas, old, tag)?.membership.learners == [NodeID(4)])
    #expect(replicas.leader != old)
  }

  // MARK: Quarantine

  /// Sends a follower a quorum checksum that differs from its own at the latest snapshot.
  private func injectChecksumMismatch(
    _ replicas: inout ReplicaTestCluster, _ follower: Int, leader: Int
  ) {
    guard let snapshot = replicas[leader].replica.core.snapshot else {
      Issue.record("the leader has no snapshot")
      return
    }
    let agreed = StateChecksum(index: snapshot.position.index, hash: snapshot.stateHash &+ 1)
    let heartbeat = Heartbeat(round: 0, commit: .zero, agreed: agreed)
    replicas.stepOnce(
      follower,
      [
        .frame(
          .raft(
            Envelope(
              from: NodeID(UInt64(leader)), to: NodeID(UInt64(follower)),
              term: replicas[leader].replica.core.term, message: .heartbeat(heartbeat))),
          from: NodeID(UInt64(leader)))
      ])
  }

  private func invalidated(_ jobs: [SnapshotJob]) -> [LogIndex] {
    jobs.compactMap { if case .invalidate(let index) = $0 { index } else { nil } }
  }

  @Test("pitfall 50: a node whose state is wrong answers no read, not even one on its way")
  func noReads() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(200))
    let inFlight = replicas.send(follower, .get("a"))
    injectChecksumMismatch(&replicas, follower, leader: leader)
    #expect(!replicas[follower].replica.core.isStateValid)
    replicas.settle {
      if case .raft(let envelope) = $0 { envelope.message.isSnapshot } else { false }
    }
    let stale = replicas.send(follower, .get("a", .stale))
    for tag in [inFlight, stale] {
      #expect(replicas.error(follower, tag)?.code == .starting)
      #expect(replicas.error(follower, tag)?.outcome == .notApplied)
    }
    let elsewhere = replicas.call(leader, .get("a"))
    #expect(replicas.reply(leader, elsewhere)?.value == "1")
  }

  @Test("pitfall 50: a snapshot that was being written when its state was found wrong is dropped")
  func droppedSnapshot() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(200))
    let before = replicas[follower].replica.core.snapshot
    replicas.holdsSnapshots = true
    _ = replicas.call(leader, .takeSnapshot)
    replicas.advance(.milliseconds(200))
    let writing = replicas[follower].snapshotJobs.compactMap { job -> SnapshotDescriptor? in
      if case .write(let descriptor, _) = job { descriptor } else { nil }
    }
    let descriptor = try #require(writing.last)
    replicas[follower].snapshotJobs = []
    injectChecksumMismatch(&replicas, follower, leader: leader)
    #expect(invalidated(replicas[follower].snapshotJobs) == [try #require(before).position.index])
    replicas[follower].snapshotJobs = []
    replicas.stepOnce(follower, [.snapshotWritten(descriptor, bytes: 100)])
    #expect(replicas[follower].replica.core.snapshot == before)
    #expect(invalidated(replicas[follower].snapshotJobs) == [descriptor.position.index])
  }
}

extension Message {
  fileprivate var isSnapshot: Bool { if case .snapshotChunk = self { true } else { false } }
}
