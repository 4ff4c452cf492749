import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing

@Suite("Slow and hung disks cause no lasting outage", .optimized)
struct SlowDiskTests {
  private var replicas: ReplicaTestCluster
  private let leader: Int
  private let followers: [Int]

  init() {
    var limits = RaftCore.Limits()
    limits.bodyBytes = 0
    (replicas, leader, followers) = ReplicaTestCluster.withLeader {
      $0.consensus = Settings.lan.with(limits)
    }
    replicas.advance(.seconds(1))
  }

  private mutating func slow(_ nodes: [Int], to milliseconds: UInt64) {
    for node in nodes { replicas[node].storage.syncTime = .milliseconds(milliseconds) }
  }

  private mutating func advance(atMost span: TimeSpan, until isDone: (ReplicaTestCluster) -> Bool)
    -> Bool
  {
    let end = replicas.now + span
    while !isDone(replicas), replicas.now < end { replicas.advance(.milliseconds(5)) }
    return isDone(replicas)
  }

  /// Repeats a write at `node` until it succeeds.
  private mutating func writes(at node: Int, within span: TimeSpan) -> Bool {
    let end = replicas.now + span
    while replicas.now < end {
      let tag = replicas.call(node, .put("key", "value"), timeout: 30_000)
      _ = advance(atMost: end.since(replicas.now)) { $0.reply(node, tag) != nil }
      if replicas.isWritten(node, tag) { return true }
      replicas.advance(.milliseconds(50))
    }
    return false
  }

  /// Stops the leader, and returns how long that took.
  private mutating func stopLeader() throws -> TimeSpan {
    let (began, leader) = (replicas.now, leader)
    replicas.step(leader, .stop)
    let hasStopped = advance(atMost: .seconds(21)) { $0[leader].hasStopped }
    try #require(hasStopped)
    replicas.kill(leader)
    return replicas.now.since(began)
  }

  private mutating func cutLink(to peer: Int) {
    replicas.cutLinks = [[UInt64(leader), UInt64(peer)], [UInt64(peer), UInt64(leader)]]
  }

  /// Makes `follower` miss entries that it cannot catch up on while `holdsSnapshots` is set.
  private mutating func leaveBehind(_ follower: Int) {
    replicas.isolate(follower)
    for number in 1...20 { _ = replicas.call(leader, .put("k\(number)", "v")) }
    replicas.holdsSnapshots = true
    replicas.heal()
  }

  @Test(
    "a dead leader is replaced beside slow disks", arguments: [[0], [1], [0, 1]],
    [400, 2000] as [UInt64])
  mutating func failover(slowFollowers: [Int], milliseconds: UInt64) {
    slow(slowFollowers.map { followers[$0] }, to: milliseconds)
    replicas.kill(leader)
    #expect(writes(at: followers[0], within: .milliseconds(1000 + milliseconds * 7)) == true)
  }

  @Test(
    "leadership stays where it is if all disks are equally slow", arguments: [5, 300] as [UInt64])
  mutating func allSlow(leaderIsSlowerBy extra: UInt64) {
    slow(followers, to: 2000)
    slow([leader], to: 2000 + extra)
    let term = replicas[leader].replica.core.term
    for _ in 0..<8 { #expect(writes(at: leader, within: .seconds(5)) == true) }
    #expect(replicas.leader == leader && replicas[leader].replica.core.term == term)
    #expect(replicas[leader].replica.holdsAddress)
  }

  @Test("a leader move succeeds if all disks are slow", arguments: [500, 2000] as [UInt64])
  mutating func move(milliseconds: UInt64) {
    slow([1, 2, 3], to: milliseconds)
    #expect(writes(at: leader, within: .seconds(5)) == true)
    let (leader, target) = (leader, NodeID(UInt64(followers[1])))
    let tag = replicas.call(leader, .transferLeadership(to: target), timeout: 30_000)
    _ = advance(atMost: .seconds(20)) { $0.reply(leader, tag) != nil }
    #expect(replicas.reply(leader, tag)?.body == .transferred(to: target))
  }

  @Test(
    "a stopping leader stays until the others have committed without it",
    arguments: [[0], [1], [0, 1]], [500, 2000] as [UInt64])
  mutating func stop(slowFollowers: [Int], milliseconds: UInt64) throws {
    slow(slowFollowers.map { followers[$0] }, to: milliseconds)
    #expect(writes(at: leader, within: .seconds(5)) == true)
    let term = replicas[leader].replica.core.term
    _ = try stopLeader()
    #expect(followers.allSatisfy { replicas[$0].storage.last.term > term })
    #expect(writes(at: followers[0], within: .milliseconds(100 + milliseconds * 2)) == true)
  }

  @Test("a stopping leader that cannot transfer resigns, and stays for the election")
  mutating func stopWithoutTransfer() throws {
    for node in followers { replicas[node].storage.isStalled = true }
    let tag = replicas.call(leader, .put("key", "value"), timeout: 30_000)
    replicas.step(leader, .stop)
    let leader = leader
    _ = advance(atMost: .seconds(4)) { $0.leader == nil || $0[leader].hasStopped }
    try #require(replicas[leader].drainsClients && !replicas[leader].hasStopped)
    for node in followers { replicas[node].storage.isStalled = false }
    replicas.advance(.milliseconds(200))
    #expect(replicas[leader].hasStopped && replicas.isWritten(leader, tag))
    #expect(followers.contains { replicas.leader == $0 })
  }

  @Test(
    "a stop waits a bounded time for a follower that is dead or hung", arguments: [true, false])
  mutating func boundedStop(isDead: Bool) throws {
    if isDead { replicas.kill(followers[0]) }
    replicas[followers[0]].storage.isStalled = true
    #expect(writes(at: leader, within: .seconds(1)) == true)
    #expect(try stopLeader() < .seconds(isDead ? 1 : 11))
  }

  @Test(
    "pitfall 45: a hung leader gives way although one of its links is down",
    arguments: [true, false], [true, false])
  mutating func hungLeader(isFull: Bool, isFollowerFit: Bool) {
    if !isFollowerFit { replicas.step(followers[0], .addressProblem("the link is down")) }
    cutLink(to: followers[1])
    replicas[leader].storage.isStalled = true
    _ = replicas.call(leader, .put("key", "value"))
    if isFull { replicas.step(leader, .diskFull(true)) }
    #expect(writes(at: followers[0], within: .seconds(6)) == true)
    let reason = "nothing commits, because the disk of node \(leader) stores nothing"
    #expect(replicas[leader].events.contains(.transfersLeadership(reason: reason)))
    #expect(!replicas[leader].replica.holdsAddress)
  }

  @Test("a hung leader gives way if a follower needs its log", arguments: [true, false])
  mutating func hungLog(isFollowerFit: Bool) {
    if !isFollowerFit { replicas.step(followers[1], .addressProblem("the link is down")) }
    leaveBehind(followers[1])
    replicas[leader].storage.isStalled = true
    _ = replicas.call(leader, .put("key", "value"))
    let leader = leader
    #expect(advance(atMost: .seconds(6)) { $0.leader != leader } == true)
    replicas.holdsSnapshots = false
    #expect(writes(at: followers[0], within: .seconds(1)) == true)
  }

  @Test("a leader gives way if its disk hangs after it has stored the first waiting entry")
  mutating func hungAfterStoring() {
    leaveBehind(followers[1])
    cutLink(to: followers[0])
    _ = replicas.call(leader, .put("stored", "v"))
    replicas[leader].storage.isStalled = true
    _ = replicas.call(leader, .put("key", "value"))
    let leader = leader
    #expect(advance(atMost: .seconds(6)) { $0.leader != leader } == true)
    replicas.holdsSnapshots = false
    #expect(writes(at: followers[0], within: .seconds(2)) == true)
  }

  @Test("an unfit leader with a working disk stays while its only follower catches up")
  mutating func unfitLeaderDuringCatchUp() {
    leaveBehind(followers[1])
    replicas.kill(followers[0])
    replicas.step(leader, .certificateInvalid(true))
    slow([leader], to: 100)
    for _ in 0..<160 {
      _ = replicas.call(leader, .put("key", "value"))
      replicas.advance(.milliseconds(50))
    }
    #expect(replicas.leader == leader)
  }

  @Test("a follower that cannot save the term still upholds its leader's lease and reads")
  mutating func hungFollower() throws {
    replicas[followers[0]].storage.isStalled = true
    _ = replicas.call(leader, .transferLeadership(to: NodeID(UInt64(followers[1]))))
    replicas.advance(.milliseconds(200))
    try #require(replicas.leader == followers[1])
    replicas.kill(leader)
    replicas.advance(.seconds(3))
    #expect(replicas.leader == followers[1] && replicas[followers[1]].replica.holdsAddress)
    let tag = replicas.call(followers[1], .get("key"))
    #expect(replicas.reply(followers[1], tag) != nil && replicas.error(followers[1], tag) == nil)
  }
}
