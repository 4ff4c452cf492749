import ClientProtocol
import Determinism
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("An old copy of a directory")
struct RolledBackDiskTests {
  @Test("pitfall 71: the node ends at the first heartbeat, and says what is missing")
  func exits() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (old, id) = (followers[0], NodeID(UInt64(followers[0])))
    let copy = replicas[old].storage
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.milliseconds(100))
    let acknowledged = replicas[old].storage.last.index
    replicas.kill(old)
    replicas[old].storage = copy
    replicas.start(old)
    var failure: ReplicaError?
    for _ in 0..<20 where failure == nil {
      replicas.now = replicas.now + .milliseconds(10)
      replicas.stepOnce(leader, [.timePassed])
      for (from, outbound) in replicas.takeInFlight() where outbound.to == id {
        failure = failure ?? replicas.stepOnce(old, [.frame(outbound.frame, from: from)]).error
      }
    }
    #expect(
      failure == .diskRolledBack(RolledBackDisk(acknowledged: acknowledged, end: copy.last.index)))
  }

  /// Neither node has a record of the removal, so neither can detect it (decision 20).
  @Test(
    "known limit: with a removed node that still runs, it elects a second leader",
    arguments: [true, false])
  func secondLeader(removedNodeRuns: Bool) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (old, removed) = (followers[0], followers[1])
    let copy = replicas[old].storage
    replicas.isolate(removed)
    for node in [removed, old] {
      _ = replicas.call(leader, .changeMembership(.remove(NodeID(UInt64(node)))))
      replicas.advance(.seconds(1))
    }
    #expect(replicas[leader].replica.core.membership?.voters == [NodeID(UInt64(leader))])
    replicas.kill(old)
    replicas[old].storage = copy
    if !removedNodeRuns { replicas.kill(removed) }
    replicas.heal()
    replicas.isolate(leader)
    replicas.start(old)
    replicas.advance(.seconds(3))
    let writers = (1...3).filter { node in
      let tag = replicas.call(node, .put("a", "\(node)"))
      return replicas[node].replica.core.isLeader && replicas.isWritten(node, tag)
    }
    #expect(writers.contains(leader) && writers.count == (removedNodeRuns ? 2 : 1))
  }
}
