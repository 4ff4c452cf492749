import AddressOwnership
import ClientProtocol
import Determinism
import NetworkTypes
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing

@Suite("No node can hold the VIP")
struct VIPFailureTests {
  private static let otherHost = HardwareAddress(bytes: [2, 0, 0, 0, 0, 9])

  private func reasons(_ replicas: ReplicaTestCluster, _ number: Int) -> [String] {
    replicas[number].events.compactMap { event in
      if case .lacksAddress(let reason) = event { reason } else { nil }
    }
  }

  private func warnings(_ replicas: inout ReplicaTestCluster, at number: Int) throws -> [String] {
    let tag = replicas.call(number, .clusterStatus)
    replicas.advance(.milliseconds(20))
    guard case .status(let status)? = replicas.reply(number, tag)?.body else {
      throw MissingReplyError()
    }
    return status.nodes.flatMap(\.remarks)
  }

  private struct MissingReplyError: Error {}

  @Test("an address conflict that affects all nodes does not move leadership", .optimized)
  func addressConflict() throws {
    var replicas = ReplicaTestCluster()
    replicas.rejection = .conflict(try #require(Self.otherHost))
    let leader = replicas.elect()
    let term = replicas[leader].replica.core.term
    replicas.advance(.seconds(30))
    #expect(replicas.leader == leader && replicas[leader].replica.core.term == term)
    let reported = reasons(replicas, leader)
    #expect(reported.count == 1 && reported[0].contains("02:00:00:00:00:09"), "\(reported)")
    // Every node's cluster status includes the leader's warning.
    for number in 1...3 {
      let found = try warnings(&replicas, at: number)
      #expect(found.count == 1 && found[0].contains("02:00:00:00:00:09"), "\(number): \(found)")
    }
    // Once the conflicting host is gone, the leader claims the VIP and the warning clears.
    replicas.rejection = nil
    replicas.advance(.seconds(6))
    #expect(replicas.leader == leader && replicas[leader].replica.holdsAddress)
    #expect(try warnings(&replicas, at: leader).isEmpty)
  }

  @Test("a reminder comes once a minute, not at each try", .optimized)
  func reminder() throws {
    var replicas = ReplicaTestCluster()
    replicas.rejection = .busy
    let leader = replicas.elect()
    replicas.advance(.seconds(70))
    #expect(reasons(replicas, leader).count == 2)
  }

  @Test(
    "without guards the leader is stable; the first node with a guard takes over", .optimized)
  func noGuard() throws {
    var replicas = ReplicaTestCluster()
    replicas.rejection = .unavailable("no vipguard listens")
    for number in 1...3 { replicas.step(number, .addressProblem("no vipguard listens")) }
    let leader = replicas.elect()
    let term = replicas[leader].replica.core.term
    replicas.advance(.seconds(30))
    #expect(replicas.leader == leader && replicas[leader].replica.core.term == term)
    #expect(try warnings(&replicas, at: leader).count == 3, "each says what its host lacks")
    let capable = leader % 3 + 1
    replicas.rejection = nil
    replicas.step(capable, .addressProblem(nil))
    replicas.advance(.seconds(1))
    #expect(replicas.leader == capable && replicas[capable].replica.holdsAddress)
  }

  @Test(
    "where every claim fails for its own reason, each node is tried once, then it is quiet",
    .optimized)
  func allClaimsFail() throws {
    var replicas = ReplicaTestCluster()
    replicas.rejection = .unavailable("the program failed")
    replicas.elect()
    replicas.advance(.seconds(5))
    let leader = try #require(replicas.leader)
    let term = replicas[leader].replica.core.term
    #expect(term <= Term(4), "\(term)")
    replicas.advance(.seconds(40))
    #expect(replicas.leader == leader && replicas[leader].replica.core.term == term)
    // The backoff between rounds of leadership transfers grows.
    replicas.advance(.seconds(240))
    let last = try #require(replicas.leader.map { replicas[$0].replica.core.term })
    #expect(last.number <= term.number + 9, "\(last)")
  }

  @Test("a leader whose guard comes back begins a term in which it may hold the address again")
  func guardReturns() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for follower in followers { replicas.step(follower, .diskFull(true)) }
    replicas.advance(.milliseconds(200))
    let term = replicas[leader].replica.core.term
    replicas.step(leader, .addressProblem("the guard is gone"), .address(.lost(term, .guardGone)))
    replicas.advance(.seconds(3))
    #expect(replicas[leader].replica.core.term == term && !replicas[leader].replica.holdsAddress)
    replicas.step(leader, .addressProblem(nil))
    replicas.advance(.seconds(2))
    #expect(replicas.leader == leader && replicas[leader].replica.holdsAddress)
    #expect(replicas[leader].replica.core.term == Term(term.number + 1))
  }
}
