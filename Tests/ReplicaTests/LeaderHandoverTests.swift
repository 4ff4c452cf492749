import AddressOwnership
import BinaryCodec
import ClientProtocol
import Determinism
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Planned leader handover")
struct LeaderHandoverTests {
  enum Cause: CaseIterable { case move, stop, removal, demotion }

  private var replicas = ReplicaTestCluster()
  private let leader: Int
  private var follower: Int { leader % 3 + 1 }

  init() {
    leader = replicas.elect()
    replicas.advance(.seconds(1))
    replicas.completesDrains = false
    replicas[leader].addressActions = []
  }

  private func id(_ number: Int) -> NodeID { NodeID(UInt64(number)) }

  private mutating func begin(_ cause: Cause) {
    switch cause {
    case .move: _ = replicas.call(leader, .transferLeadership(to: nil))
    case .stop: replicas.step(leader, .stop)
    case .removal: _ = replicas.call(leader, .changeMembership(.remove(id(leader))))
    case .demotion: _ = replicas.call(leader, .changeMembership(.demote(id(leader))))
    }
    replicas.advance(.milliseconds(200))
  }

  private mutating func writes(at number: Int) -> Bool {
    let tag = replicas.call(number, .put("key", "value"))
    return replicas.isWritten(number, tag)
  }

  @Test("the leader serves until the VIP has drained", arguments: Cause.allCases)
  mutating func waitsForDrain(cause: Cause) throws {
    begin(cause)
    replicas.advance(.seconds(1))
    #expect(replicas[leader].addressActions == [.drain])
    #expect([writes(at: leader), writes(at: follower)] == [true, true])
    replicas.step(leader, .addressDrained)
    #expect(replicas[leader].addressActions == [.drain, .release])
    let successor = try #require(replicas.leader)
    #expect(successor != leader && replicas[successor].replica.holdsAddress)
    replicas.advance(.seconds(1))
    let isVoter = replicas[successor].replica.core.membership?.isVoter(id(leader))
    #expect(isVoter == (cause == .move || cause == .stop))
  }

  @Test("a drain that never ends does not prevent the handover", arguments: Cause.allCases)
  mutating func drainIsBounded(cause: Cause) {
    begin(cause)
    replicas.advance(.milliseconds(2500))
    #expect(replicas.leader != nil && replicas.leader != leader)
  }

  @Test("a move during another handover reaches its own target")
  mutating func concurrentMoves() {
    let other = follower % 3 + 1
    let tags = [follower, other].map { replicas.call(leader, .transferLeadership(to: id($0))) }
    replicas.completesDrains = true
    replicas.advance(.seconds(4))
    #expect(replicas.leader == other)
    #expect(replicas.reply(leader, tags[1])?.body == .transferred(to: id(other)))
  }

  @Test("a move to the leader during its handover brings leadership back")
  mutating func moveBack() {
    _ = replicas.call(leader, .transferLeadership(to: id(follower)))
    replicas.advance(.milliseconds(100))
    let tag = replicas.call(leader, .transferLeadership(to: id(leader)))
    #expect(replicas.reply(leader, tag) == nil)
    replicas.completesDrains = true
    replicas.advance(.seconds(4))
    #expect(replicas.leader == leader)
    #expect(replicas.reply(leader, tag)?.body == .transferred(to: id(leader)))
  }

  @Test("a move to an unreachable node disturbs no client")
  mutating func unreachableTarget() {
    replicas.kill(follower)
    let tag = replicas.call(leader, .transferLeadership(to: id(follower)))
    #expect(writes(at: leader) == true)
    replicas.advance(.seconds(2))
    #expect(replicas.error(leader, tag) != nil)
    #expect(replicas[leader].addressActions.isEmpty)
  }

  @Test("the VIP accepts connections again if the successor fails during the drain")
  mutating func resumes() {
    let tag = replicas.call(leader, .transferLeadership(to: id(follower)))
    replicas.advance(.milliseconds(200))
    replicas.kill(follower)
    #expect(writes(at: leader) == true)
    replicas.step(leader, .addressDrained)
    replicas.advance(.seconds(2))
    #expect(replicas.error(leader, tag) != nil)
    #expect(replicas[leader].addressActions == [.drain, .resume])
  }

  @Test("a draining leader without a quorum releases the VIP when its lease ends")
  mutating func fenceStaysStrict() {
    begin(.move)
    replicas.isolate(leader)
    replicas.advance(Settings.lan.minElectionTimeout)
    #expect(replicas[leader].addressActions == [.drain, .release])
  }

  @Test("a leader that cannot serve the VIP transfers without a drain")
  mutating func failureSkipsDrain() {
    replicas.step(leader, .addressProblem("the link is down"))
    #expect(replicas[leader].addressActions == [.release])
  }

  @Test("a leader's removal is checked again if its successor fails during the drain")
  mutating func removalAfterFailedTransfer() throws {
    let tag = replicas.call(leader, .changeMembership(.remove(id(leader))))
    replicas.advance(.milliseconds(200))
    replicas.kill(Int(try #require(replicas[leader].replica.core.successorBeforeRemoval).number))
    #expect(writes(at: leader) == true)
    replicas.step(leader, .addressDrained)
    replicas.advance(.seconds(3))
    #expect(replicas.error(leader, tag)?.outcome == .notApplied)
    #expect(writes(at: leader) == true)
  }

  @Test("a stopping node forwards requests until its own clients have drained")
  mutating func stopOrder() {
    begin(.stop)
    #expect(!replicas[leader].drainsClients)
    replicas.step(leader, .addressDrained)
    replicas.advance(.milliseconds(200))
    #expect(replicas[leader].drainsClients && !replicas[leader].hasStopped)
    #expect(writes(at: leader) == true)
    replicas.step(leader, .clientsDrained)
    #expect(replicas[leader].hasStopped)
  }

  @Test(
    "a write that is delayed on its way to a stopping leader succeeds",
    arguments: [Cause.stop, .move])
  mutating func delayedForward(cause: Cause) throws {
    replicas.completesDrains = true
    let tag = replicas.send(follower, .put("key", "value"))
    try #require(!replicas.takeInFlight().isEmpty)
    begin(cause)
    if cause == .move { replicas.step(leader, .stop) }
    // The follower learns the outcome from the log, so the former leader does not wait.
    #expect(replicas[leader].hasStopped)
    replicas.advance(Settings.lan.maxElectionTimeout)
    #expect(replicas.isWritten(follower, tag))
  }

  @Test("repeated drains of a leader do not back off, even without a VIP")
  func repeatedDrains() {
    var replicas = ReplicaTestCluster {
      ($0.virtualAddress, $0.servesAddresses) = (nil, true)
    }
    let first = replicas.elect()
    func send(_ request: ClientRequest) {
      _ = replicas.call(first, request)
      replicas.advance(.milliseconds(300))
    }
    for round in 1...5 {
      send(.write(Command(.service(.drain(id(first), true))).encoded()[...]))
      #expect(replicas.leader != nil && replicas.leader != first, "round \(round)")
      send(.write(Command(.service(.drain(id(first), false))).encoded()[...]))
      send(.transferLeadership(to: id(first)))
      #expect(replicas.leader == first)
    }
  }

  @Test("all nodes can stop at once, without delay")
  mutating func wholeCluster() {
    replicas.completesDrains = true
    for number in 1...3 { replicas.stepOnce(number, [.stop]) }
    for number in 1...3 where replicas[number].hasStopped { replicas.kill(number) }
    replicas.advance(Settings.lan.maxElectionTimeout * 2)
    #expect(replicas.nodes.map(\.hasStopped) == [true, true, true])
  }
}
