import AddressOwnership
import ClientProtocol
import ClusterHealth
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import TestTraits
import Testing

@testable import Replica

@Suite("A slow node is named, and gives way", .optimized)
struct SlownessTests {
  private var replicas: ReplicaTestCluster
  private var leader: Int
  private var followers: [Int]

  init() { (replicas, leader, followers) = Self.cluster() }

  private static func cluster(
    _ change: (inout ReplicaSettings) -> Void = { _ in }
  ) -> (ReplicaTestCluster, Int, [Int]) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader(change)
    for node in 1...3 { replicas.step(node, .details(NodeProcessInfo(), conditions: [])) }
    replicas.advance(.seconds(10))
    return (replicas, leader, followers)
  }

  private mutating func assessment(at node: Int) throws -> ClusterAssessment {
    let tag = replicas.call(node, .clusterStatus)
    replicas.advance(.milliseconds(300))
    guard case .status(let status)? = replicas.reply(node, tag)?.body else {
      throw CancellationError()
    }
    return ClusterAssessment(status)
  }

  private mutating func problems(at node: Int) throws -> [String] {
    try assessment(at: node).problems.map { "\($0.code.rawValue) \($0.node?.number ?? 0)" }
  }

  @Test("a leader with a slow disk hands over once, after ten seconds of evidence")
  mutating func slowLeader() throws {
    let term = replicas[leader].replica.core.term
    replicas[leader].storage.syncTime = .milliseconds(100)
    replicas.advance(.seconds(12))
    #expect(replicas.leader == leader)
    #expect(try problems(at: followers[0]) == ["disk_slow \(leader)", "failover_slow 0"])
    replicas.advance(.seconds(50))
    #expect(replicas.leader != leader && replicas[leader].replica.core.term == term.next)
    #expect(replicas[leader].addressActions.contains(.drain))
  }

  @Test(
    "a slow leader that reaches only a witness hands over through it, unless the voter lags far",
    arguments: [(true, 1), (true, 20), (false, 1)])
  mutating func throughWitness(isOtherRunning: Bool, lagMiB: Int) {
    let (witness, other) = (followers[0], followers[1])
    replicas.kill(witness)
    replicas.start(witness) { $0.isWitness = true }
    replicas.advance(.seconds(2))
    replicas.cutLinks = [[UInt64(leader), UInt64(other)], [UInt64(other), UInt64(leader)]]
    if !isOtherRunning { replicas.kill(other) }
    let value = String(repeating: "x", count: 1 << 19)
    for key in 0..<lagMiB * 2 { _ = replicas.call(leader, .put("\(key)", value)) }
    replicas[leader].storage.syncTime = .milliseconds(100)
    replicas.advance(.seconds(60))
    let moves = isOtherRunning && lagMiB < 16
    #expect(replicas.leader == (moves ? other : leader))
    #expect(replicas[leader].replica.slowHandovers == (moves ? 1 : 0))
  }

  @Test("health.moves: off reports a slow leader, and moves nothing")
  mutating func movesOff() throws {
    (replicas, leader, followers) = Self.cluster { $0.movesFromSlowNodes = false }
    replicas[leader].storage.syncTime = .milliseconds(100)
    replicas.advance(.seconds(40))
    #expect(replicas.leader == leader && !replicas[leader].replica.isAvoided)
    #expect(try problems(at: leader).first == "disk_slow \(leader)")
  }

  @Test("equally slow disks are nobody's fault, and an idle log does not grow")
  mutating func allSlow() throws {
    let end = replicas[leader].replica.core.log.last
    for node in 1...3 { replicas[node].storage.syncTime = .milliseconds(400) }
    replicas.advance(.seconds(40))
    #expect(try problems(at: leader).isEmpty)
    #expect(replicas.leader == leader && replicas[leader].replica.core.log.last == end)
  }

  @Test("a leader that is needed stays, and the status says that writes are slow")
  mutating func neededLeader() throws {
    replicas.kill(followers[0])
    replicas[leader].storage.syncTime = .milliseconds(100)
    replicas.advance(.seconds(40))
    #expect(replicas.leader == leader && replicas[leader].replica.slowHandovers == 0)
    #expect(try problems(at: leader).contains("writes_slow 0"))
  }

  @Test("a slow follower is no successor, and lets the other one campaign first")
  mutating func slowFollower() {
    let (slow, healthy) = (followers[0], followers[1])
    replicas[slow].storage.syncTime = .milliseconds(40)
    replicas.advance(.seconds(20))
    replicas[slow].storage.syncTime = .zero
    replicas.advance(.seconds(20))
    #expect(replicas[leader].replica.core.successor == NodeID(UInt64(healthy)))
    replicas.kill(leader)
    let loss = PeerDisconnect(direction: .incoming, reset: true, unsent: [])
    for node in followers { replicas.stepOnce(node, [.linkLost(NodeID(UInt64(leader)), loss)]) }
    #expect(replicas.elect() == healthy)
    replicas.advance(.seconds(30))
    #expect(!replicas[slow].replica.isAvoided)
  }

  @Test("a planned handover goes to a recently slow follower if the other cannot catch up")
  mutating func laggingSuccessor() {
    let (recovered, lagging) = (followers[0], followers[1])
    replicas[recovered].storage.syncTime = .milliseconds(40)
    replicas.advance(.seconds(20))
    replicas[recovered].storage.syncTime = .zero
    replicas.advance(.seconds(15))
    replicas[lagging].storage.isStalled = true
    _ = replicas.call(leader, .put("a", "1"))
    #expect(replicas[leader].replica.core.successor == NodeID(UInt64(lagging)))
    _ = replicas.call(leader, .transferLeadership(to: nil))
    replicas.advance(.seconds(1))
    #expect(replicas.leader == recovered)
  }

  @Test("a disk that hangs in an idle cluster lowers the tolerance")
  mutating func idleHang() throws {
    replicas[followers[0]].storage.isStalled = true
    replicas.advance(.seconds(11))
    #expect(try problems(at: leader) == ["disk_hung \(followers[0])"])
    #expect(try assessment(at: leader).toleratedFailures == 0)
  }

  @Test("an idle leader whose disk hangs stays if nobody could commit without it")
  mutating func idleHangOfNeededLeader() {
    let term = replicas[leader].replica.core.term
    replicas.kill(followers[0])
    replicas[leader].storage.isStalled = true
    replicas.advance(.seconds(30))
    #expect(replicas.leader == leader && replicas[leader].replica.core.term == term)
    #expect(replicas[leader].replica.holdsAddress)
  }

  @Test("a late timer is starvation only if the process uses little CPU time", arguments: [2, 60])
  func busy(cpuPercent: UInt64) {
    var state = replicas[leader].replica.state
    var host = HostMonitor(at: state.now)
    host.cpuPercent = cpuPercent
    for _ in 0..<20 { host.timerFired(lateBy: .milliseconds(40), at: state.now) }
    host.runRound(bestSync: nil, bestDelay: .milliseconds(1), &state)
    #expect(host.conditions.map(\.code) == (cpuPercent == 2 ? [.cpuSlow] : []))
  }

  @Test("each relapse doubles the time for which a node is avoided")
  func relapses() {
    var (record, now) = (SlownessRecord(), Instant(nanoseconds: 0))
    let probations = (0..<3).map { _ in
      for _ in 0..<5 {
        #expect(!record.isAvoided(at: now))
        now = now + .seconds(1)
        record.record(isSlow: true, at: now)
      }
      var seconds = 0
      while record.isAvoided(at: now) {
        (now, seconds) = (now + .seconds(1), seconds + 1)
        record.record(isSlow: false, at: now)
      }
      return seconds
    }
    #expect(probations == [30, 60, 120])
  }

  @Test("a slow follower receives each entry once, and a lost one again")
  mutating func noDuplicates() {
    let slow = followers[0]
    replicas[slow].storage.syncTime = .milliseconds(1500)
    replicas.sent = []
    for index in 0..<20 {
      _ = replicas.call(leader, .put("key\(index)", "value"))
      replicas.advance(.milliseconds(200))
    }
    replicas.advance(.seconds(4))
    let entries = replicas.sent.reduce(0) { count, sent in
      guard sent.1.to.number == slow, case .raft(let envelope) = sent.1.frame,
        case .append(let append) = envelope.message
      else { return count }
      return count + append.entries.count
    }
    #expect(entries == 20)
    replicas[slow].storage.syncTime = .zero
    _ = replicas.send(leader, .put("lost", "value"))
    replicas.loseInFlight()
    replicas.advance(.milliseconds(400))
    #expect(replicas[slow].storage.last == replicas[leader].storage.last)
  }
}
