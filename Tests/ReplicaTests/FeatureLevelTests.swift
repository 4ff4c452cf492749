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
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader(level: .oldestLive)
    announceLevel(&replicas, .newest)
    let tag = replicas.call(followers[0], .raiseLevel(to: nil))
    #expect(replicas.reply(followers[0], tag)?.body == .levelRaised(.newest))
    replicas.advance(.milliseconds(100))
    for number in 1...3 { #expect(replicas[number].replica.store.level == .newest) }
    #expect(replicas[leader].peers?.level == .newest)
  }

  @Test("the level is not raised while a member's version is older or unknown")
  func rejected() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader(level: .oldestLive)
    announceLevel(&replicas, .newest, except: followers[1])
    let tag = replicas.call(leader, .raiseLevel(to: nil))
    let error = try #require(replicas.error(leader, tag))
    #expect(error.outcome == .notApplied && error.message.contains("\(followers[1])"))
    replicas.step(leader, .peerLevel(NodeID(UInt64(followers[1])), .oldestLive))
    let again = replicas.call(leader, .raiseLevel(to: nil))
    #expect(replicas.error(leader, again) != nil)
    #expect(replicas[leader].replica.store.level == .oldestLive)
  }

  @Test(
    "two of three nodes raise old data by themselves, first of all",
    arguments: 1...5 as ClosedRange<UInt8>)
  func storedLevel(number: UInt8) throws {
    var replicas = ReplicaTestCluster(level: FeatureLevel(number))
    replicas.kill(3)
    replicas.advance(.milliseconds(250))
    let writes = (1...2).map { ($0, replicas.call($0, .put("key\($0)", "value"))) }
    let leader = replicas.elect()
    replicas.advance(.milliseconds(200))
    #expect(writes.allSatisfy { replicas.isWritten($0, $1) })
    let proposed = replicas[leader].storage.entries.dropFirst(2).map(\.payload).filter {
      if case .termStart = $0 { false } else { true }
    }
    #expect(proposed.first == .level(.oldestLive))
    #expect(proposed.count { $0 == .level(.oldestLive) } == 1)
    for node in 1...2 { #expect(replicas[node].replica.store.level == .oldestLive) }
  }

  @Test("a leader that cannot commit the raise takes no write and no address")
  func uncommittedRaise() throws {
    var replicas = ReplicaTestCluster(level: FeatureLevel(5))
    for node in 1...3 { replicas[node].storage.syncTime = .milliseconds(20) }
    func proposer() -> Int? {
      (1...3).first { replicas[$0].replica.core.log.last.index.number > 3 }
    }
    for _ in 0..<3000 where proposer() == nil { replicas.advance(.milliseconds(1)) }
    let leader = try #require(proposer())
    for node in 1...3 { replicas[node].storage.isStalled = true }
    let (end, follower) = (replicas[leader].replica.core.log.last, leader % 3 + 1)
    let writes = [leader, follower].map { ($0, replicas.call($0, .put("key", "value"))) }
    replicas.advance(.milliseconds(200))
    #expect(replicas[leader].replica.core.log.last == end && !replicas[leader].replica.holdsAddress)
    #expect(writes.allSatisfy { replicas.reply($0, $1) == nil })

    for node in 1...3 { replicas[node].storage.isStalled = false }
    replicas.advance(.seconds(1))
    #expect(writes.allSatisfy { replicas.isWritten($0, $1) })
    #expect((1...3).count { replicas[$0].replica.holdsAddress } == 1)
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
