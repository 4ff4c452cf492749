import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Requests during a planned change of leader or membership")
struct PlannedChangeTests {
  /// Submits a write and a read at each node after every hop of the frames. No time passes, so a
  /// request that waits for a timer gets no response.
  private func load(_ replicas: inout ReplicaTestCluster, at numbers: [Int]) -> [(Int, UInt64)] {
    var calls: [(Int, UInt64)] = []
    for round in 0..<60 {
      for number in numbers where round < 30 {
        calls += [ClientRequest.put("a", "1"), .get("a")].map {
          (number, replicas.send(number, $0))
        }
      }
      for (from, outbound) in replicas.takeInFlight() {
        replicas.stepOnce(Int(outbound.to.number), [.frame(outbound.frame, from: from)])
      }
      for number in 1...3 { replicas.stepOnce(number, replicas[number].storage.runPendingJobs()) }
    }
    return calls
  }

  @Test("a transfer neither fails a request nor makes it wait")
  func transfer() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let before = replicas[leader].replica.store.revision.number
    _ = replicas.send(leader, .transferLeadership(to: NodeID(UInt64(followers[0]))))
    let calls = load(&replicas, at: [1, 2, 3])
    #expect(replicas.leader == followers[0])
    #expect(calls.filter { replicas.reply($0, $1) == nil || replicas.error($0, $1) != nil }.isEmpty)
    #expect(
      replicas[followers[0]].replica.store.revision.number == before + UInt64(calls.count / 2))
    let hasIDs = replicas[leader].storage.entries.contains {
      if case .command(let bytes) = $0.payload { Command.isForwarded(bytes) } else { false }
    }
    #expect(hasIDs)
  }

  @Test("a removed member reports every outcome", arguments: [false, true])
  func removal(isLeader: Bool) throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let before = replicas[leader].replica.store.revision.number
    let number = isLeader ? leader : followers[0]
    let removal = replicas.send(number, .changeMembership(.remove(NodeID(UInt64(number)))))
    let calls = load(&replicas, at: [number])
    replicas.step(number, .rejected(by: NodeID(UInt64(followers[1]))))
    replicas.advance(.seconds(3))
    #expect(replicas.reply(number, removal) != nil && replicas.error(number, removal) == nil)
    #expect(calls.allSatisfy { replicas.reply($0, $1) != nil })
    #expect(Set(calls.compactMap { replicas.error($0, $1) }) == [.notMember])
    let successor = replicas[try #require(replicas.leader)]
    let written = calls.count { replicas.isWritten($0, $1) }
    #expect(written > 0 && successor.replica.store.revision.number == before + UInt64(written))
    #expect(successor.peers?.members.count == 2)
  }

  @Test("a write that arrives together with the leader's disconnect is retried")
  func sameIteration() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.kill(leader)
    let loss = PeerDisconnect(direction: .incoming, reset: true, unsent: [])
    let call = ClientCall(.put("a", "1"), timeoutMilliseconds: 5000)
    for number in followers {
      replicas.stepOnce(number, [.call(call, tag: 1), .linkLost(NodeID(UInt64(leader)), loss)])
    }
    replicas.advance(.milliseconds(30))
    for number in followers { #expect(replicas.isWritten(number, 1)) }
  }
}
