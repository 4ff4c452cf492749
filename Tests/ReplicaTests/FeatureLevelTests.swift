import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("The cluster's feature level")
struct FeatureLevelTests {
  private func announceLevel(
    _ replicas: inout ReplicaTestCluster, _ level: FeatureLevel, except silent: Int? = nil
  ) {
    for number in 1...3 {
      for peer in 1...3 where peer != number && peer != silent {
        replicas.step(number, .peerLevel(NodeID(UInt64(peer)), level))
      }
    }
  }

  @Test("the level is raised once every member supports it")
  func raised() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    announceLevel(&replicas, .newest)
    let tag = replicas.call(followers[0], .raiseLevel(to: nil))
    #expect(replicas.reply(followers[0], tag)?.body == .levelRaised(.newest))
    replicas.advance(.milliseconds(100))
    for number in 1...3 { #expect(replicas[number].replica.store.level == .newest) }
    #expect(replicas[leader].peers?.level == .newest)
  }

  @Test("the level is not raised while a member's version is older or unknown")
  func rejected() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    announceLevel(&replicas, .newest, except: followers[1])
    let tag = replicas.call(leader, .raiseLevel(to: nil))
    let error = try #require(replicas.error(leader, tag))
    #expect(error.outcome == .notApplied && error.message.contains("\(followers[1])"))
    replicas.step(leader, .peerLevel(NodeID(UInt64(followers[1])), .first))
    let again = replicas.call(leader, .raiseLevel(to: nil))
    #expect(replicas.error(leader, again) != nil)
    #expect(replicas[leader].replica.store.level == .first)
  }

  @Test("a program that does not know the level stops before it applies what follows")
  func unknown() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let before = replicas[leader].replica.store.appliedIndex
    replicas[leader].replica.state.queue.proposals.append(
      Proposal(ticket: 0, payload: .level(FeatureLevel(200))))
    replicas.step(leader, .timePassed)
    replicas.advance(.milliseconds(50))
    #expect(replicas[leader].failure == .unknownLevel(FeatureLevel(200), at: before.next))
    #expect(replicas[leader].replica.store.appliedIndex == before)
  }
}
