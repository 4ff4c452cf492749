import ClientProtocol
import ClusterHealth
import Determinism
import RaftCore
import RaftTypes
import Testing
import WriteAheadLog

@testable import Replica

@Suite("An idle, corrupt or exhausted log")
struct LogConditionTests {
  private func status(_ replicas: inout ReplicaTestCluster, from node: Int) -> ClusterStatus? {
    let tag = replicas.call(node, .clusterStatus)
    replicas.advance(.seconds(2))
    guard case .status(let status)? = replicas.reply(node, tag)?.body else { return nil }
    return status
  }

  @Test("every node records its log's end once after a burst of writes, and never within one")
  func idle() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.advance(.seconds(2))
    let before = replicas.nodes.map(\.syncedEndRecords)
    for _ in 0..<5 {
      _ = replicas.call(leader, .put("a", "1"))
      replicas.advance(.milliseconds(900))
    }
    #expect(replicas.nodes.map(\.syncedEndRecords) == before)
    replicas.advance(.milliseconds(450))
    #expect(replicas.nodes.map(\.syncedEndRecords) == before.map { $0 + 1 })
    replicas.advance(.seconds(5))
    #expect(replicas.nodes.map(\.syncedEndRecords) == before.map { $0 + 1 })
  }

  @Test("restarted nodes that cannot elect a leader all name the corrupt entry")
  func corruptEntry() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (corrupt, behind) = (followers[0], followers[1])
    replicas.kill(behind)
    _ = replicas.call(leader, .put("a", "1"))
    for node in [leader, corrupt] { replicas.kill(node) }
    replicas[corrupt].storage.corrupt = replicas[corrupt].storage.last
    for node in followers { replicas.start(node) }
    for node in followers {
      let problem = ClusterAssessment(try #require(status(&replicas, from: node))).problems.first
      #expect(problem?.code == .logCorrupt && problem?.node == NodeID(UInt64(corrupt)))
      #expect(problem?.remedy.hasPrefix("start n\(leader),") == true)
    }
  }

  @Test("a full disk's shortage is named")
  func shortage() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for number in followers { replicas.step(number, .diskFull(true)) }
    replicas.advance(.milliseconds(100))
    replicas.step(leader, .diskFull(true, cause: .inodes))
    for request in [.put("a", "1"), .takeSnapshot] as [ClientRequest] {
      let tag = replicas.call(leader, request)
      #expect(replicas.error(leader, tag)?.message.contains("no inodes left") == true)
    }
    let conditions = replicas[leader].replica.ownStatus.conditions
    #expect(conditions.contains { $0.code == .diskFull && $0.message.contains("df -i") })
  }
}
