import ClientProtocol
import Determinism
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Connections follow the membership")
struct ConnectionTests {
  @Test("pitfall 26: a leader that removes itself commits that, and hands over at once")
  func removedLeader() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    // With a fit successor, the leader would transfer first (see `PlannedChangeTests`).
    for number in followers { replicas.step(number, .addressProblem("the link is down")) }
    replicas.advance(.milliseconds(100))
    let id = NodeID(UInt64(leader))
    let term = replicas[leader].replica.core.term
    let tag = replicas.call(leader, .changeMembership(.remove(id)))
    guard case .membership? = replicas.reply(leader, tag)?.body else {
      Issue.record("\(String(describing: replicas.reply(leader, tag)))")
      return
    }
    // No time has passed, so the leader change cannot be due to an election timeout.
    #expect(!replicas[leader].replica.core.isLeader)
    let sawRemoval = replicas[leader].events.contains { event in
      if case .changedMembership(let now) = event { now.members[id] == nil } else { false }
    }
    #expect(sawRemoval, "it never learned that its removal was committed")
    let successor = try #require(replicas.leader)
    #expect(successor != leader)
    #expect(replicas[successor].replica.core.term == term.next)
    replicas.advance(.milliseconds(1300))
    for number in 1...3 where number != leader {
      #expect(replicas[number].peers?.members.count == 2, "node \(number) keeps the removed one")
    }
  }

  @Test("after a crash, a removed member can supply an entry that the others have corrupt")
  func repairFromRemovedMember() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (removed, remaining) = (followers[0], [leader, followers[1]])
    _ = replicas.call(leader, .put("a", "1"))
    let position = replicas[leader].storage.last
    replicas.kill(removed)
    _ = replicas.call(leader, .changeMembership(.remove(NodeID(UInt64(removed)))))
    replicas.advance(.milliseconds(100))
    #expect(replicas[leader].replica.core.membership?.members.count == 2)
    for number in remaining {
      replicas.kill(number)
      replicas[number].storage.corrupt = position
    }
    for number in 1...3 { replicas.start(number) }
    replicas.advance(.seconds(10))
    #expect(replicas.leader.map(remaining.contains) == true)
    for number in remaining { #expect(replicas[number].peers?.members.count == 2) }
  }

  @Test("a member that an uncommitted configuration leaves out stays connected")
  func uncommitted() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let follower = leader % 3 + 1
    // Only the leader's disk works, so new entries stay uncommitted.
    for number in 1...3 where number != leader { replicas[number].storage.isStalled = true }
    _ = replicas.call(leader, .changeMembership(.demote(NodeID(UInt64(follower)))))
    #expect(replicas[follower].replica.core.membership?.isJoint == true)
    #expect(replicas[follower].peers?.members.count == 3)
  }
}
