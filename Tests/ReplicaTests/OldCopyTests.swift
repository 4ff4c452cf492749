import ClientProtocol
import Determinism
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("An old copy of a directory")
struct OldCopyTests {
  @Test("pitfall 71: the node ends at the first heartbeat, and says what is missing")
  func ends() throws {
    var (trio, leader, followers) = Trio.led()
    let (old, id) = (followers[0], NodeID(UInt64(followers[0])))
    let copy = trio[old].storage
    _ = trio.call(leader, .put("a", "1"))
    trio.pass(.milliseconds(100))
    let acknowledged = trio[old].storage.last.index
    trio.kill(old)
    trio[old].storage = copy
    trio.start(old)
    var fault: ReplicaFault?
    for _ in 0..<20 where fault == nil {
      trio.now = trio.now + .milliseconds(10)
      trio.turn(leader, [.timePassed])
      for (from, outbound) in trio.takeInFlight() where outbound.to == id {
        fault = fault ?? trio.turn(old, [.frame(outbound.frame, from: from)]).fault
      }
    }
    #expect(fault == .oldCopy(OldCopy(acknowledged: acknowledged, end: copy.last.index)))
  }

  /// Neither node has a record of the removal, so neither can know better (decision 20).
  @Test(
    "known limit: with a removed node that still runs, it elects a second leader",
    arguments: [true, false])
  func secondLeader(removedNodeRuns: Bool) {
    var (trio, leader, followers) = Trio.led()
    let (old, removed) = (followers[0], followers[1])
    let copy = trio[old].storage
    trio.isolate(removed)
    for node in [removed, old] {
      _ = trio.call(leader, .changeMembership(.remove(NodeID(UInt64(node)))))
      trio.pass(.seconds(1))
    }
    #expect(trio[leader].replica.core.membership?.voters == [NodeID(UInt64(leader))])
    trio.kill(old)
    trio[old].storage = copy
    if !removedNodeRuns { trio.kill(removed) }
    trio.heal()
    trio.isolate(leader)
    trio.start(old)
    trio.pass(.seconds(3))
    let writers = (1...3).filter { node in
      let tag = trio.call(node, .put("a", "\(node)"))
      return trio[node].replica.core.isLeader && trio.isWritten(node, tag)
    }
    #expect(writers.contains(leader) && writers.count == (removedNodeRuns ? 2 : 1))
  }
}
