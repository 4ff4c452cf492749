import AddressOwnership
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Leadership, the VIP and shutdown")
struct LeadershipTests {
  @Test("pitfall 63: the address is claimed only once the term's first entry is applied")
  func claim() {
    var replicas = ReplicaTestCluster()
    let number = replicas.elect()
    #expect(replicas[number].addressActions.map(\.term) == [replicas[number].replica.core.term])
    guard case .leader(let leadership) = replicas[number].replica.core.role else {
      Issue.record("nobody leads")
      return
    }
    #expect(replicas[number].replica.store.appliedIndex >= leadership.termStart)
  }

  @Test("pitfall 63: a leader whose first entry does not commit claims nothing")
  func noClaimBeforeCommit() {
    var replicas = ReplicaTestCluster()
    var leading = 0
    for _ in 0..<400 where leading < 20 {
      replicas.now = replicas.now + .milliseconds(5)
      for number in 1...3 { replicas.stepOnce(number, [.timePassed]) }
      // Drop all appends, so that no entry of the term is acknowledged.
      replicas.settle { frame in
        if case .raft(let envelope) = frame, case .append = envelope.message { true } else { false }
      }
      leading += replicas.leader == nil ? 0 : 1
    }
    #expect(leading == 20)
    #expect((1...3).allSatisfy { replicas[$0].addressActions.isEmpty })
  }

  @Test("a leader that steps down releases the address before anything else leaves it")
  func release() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    #expect(replicas[leader].replica.holdsAddress)
    let peer = NodeID(UInt64(leader % 3 + 1))
    let reply = Envelope(
      from: peer, to: NodeID(UInt64(leader)), term: Term(99),
      message: .heartbeatReply(HeartbeatReply(round: 1, mark: nil, applied: .zero)))
    let effects = replicas.stepOnce(leader, [.frame(.raft(reply), from: peer)])
    #expect(effects.address == [.release])
    #expect(!replicas[leader].replica.holdsAddress)
  }

  @Test("a leader that nobody answers gives the address up by itself")
  func silence() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    replicas.advance(.milliseconds(800))
    #expect(!replicas[leader].replica.holdsAddress)
    #expect(replicas[leader].addressActions.last == .release)
  }

  @Test("pitfall 62: the death of a follower does not move the address")
  func followerDies() {
    for victim in 0...1 {
      var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
      replicas.kill(followers[victim])
      replicas.advance(.seconds(3))
      #expect(replicas[leader].addressActions.count == 1)
      #expect(replicas[leader].replica.holdsAddress)
    }
  }

  @Test("pitfall 44: a transfer moves leadership and the address, and loses no write")
  func transfer() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let target = NodeID(UInt64(followers[0]))
    let tag = replicas.send(leader, .transferLeadership(to: target))
    let writes = (0..<5).map { replicas.send(leader, .put("a", "\($0)")) }
    replicas.settle()
    replicas.advance(.seconds(2))
    guard case .transferred(target)? = replicas.reply(leader, tag)?.body else {
      Issue.record("no transfer: \(String(describing: replicas.reply(leader, tag)))")
      return
    }
    #expect(replicas.leader == followers[0])
    #expect(replicas[followers[0]].replica.holdsAddress && !replicas[leader].replica.holdsAddress)
    for write in writes { #expect(replicas.isWritten(leader, write)) }
  }

  @Test("a transfer to a witness is rejected, at the leader and through a follower")
  func witness() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.kill(followers[0])
    replicas.start(followers[0]) { $0.isWitness = true }
    replicas.advance(.milliseconds(300))
    let term = replicas[leader].replica.core.term
    for node in 1...3 {
      let tag = replicas.call(node, .transferLeadership(to: NodeID(UInt64(followers[0]))))
      replicas.advance(.milliseconds(400))
      #expect(replicas.error(node, tag)?.message.contains("witness") == true)
    }
    replicas.kill(followers[1])
    replicas.advance(.seconds(1))
    let tag = replicas.call(leader, .transferLeadership(to: nil))
    replicas.advance(.milliseconds(400))
    #expect(replicas.error(leader, tag)?.code == .badRequest)
    #expect(replicas.leader == leader && replicas[leader].replica.core.term == term)
  }

  @Test("a transfer to a node that has just become fit succeeds")
  func justFit() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.step(followers[0], .diskFull(true))
    replicas.advance(.milliseconds(300))
    replicas.step(followers[0], .diskFull(false))
    _ = replicas.call(leader, .transferLeadership(to: NodeID(UInt64(followers[0]))))
    replicas.advance(.seconds(1))
    #expect(replicas.leader == followers[0])
  }

  @Test("pitfall 44: a transfer to a dead node fails in time, and the leader goes on")
  func deadTarget() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.kill(followers[0])
    _ = replicas.call(leader, .put("a", "1"))
    let tag = replicas.call(leader, .transferLeadership(to: NodeID(UInt64(followers[0]))))
    replicas.advance(.seconds(2))
    #expect(replicas.error(leader, tag)?.code == .transferFailed)
    let done = replicas.call(leader, .put("a", "2"))
    #expect(replicas.isWritten(leader, done))
    #expect(replicas[leader].replica.holdsAddress)
  }

  @Test("a leader whose transfer nobody answers, and who is elected again, takes the address again")
  func unanswered() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let target = NodeID(UInt64(followers[0]))
    let term = replicas[leader].replica.core.term
    replicas.completesDrains = false
    _ = replicas.call(leader, .transferLeadership(to: target))
    replicas.stepOnce(leader, [.addressDrained])
    // TimeoutNow is lost, and the target crashes.
    replicas.loseInFlight()
    replicas.kill(followers[0])
    replicas.advance(.seconds(6))
    #expect(replicas.leader != nil && replicas[leader].replica.core.term > term)
    let now = try #require(replicas.leader)
    #expect(replicas[now].replica.holdsAddress)
  }

  @Test("a transfer to no member is refused; one to the leader itself is done")
  func oddTargets() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let nonMember = replicas.call(leader, .transferLeadership(to: NodeID(9)))
    #expect(replicas.error(leader, nonMember)?.code == .badRequest)
    let own = replicas.call(leader, .transferLeadership(to: NodeID(UInt64(leader))))
    #expect(replicas.error(leader, own) == nil && replicas.reply(leader, own) != nil)
  }

  @Test("a leader that stops hands over first, and serves requests meanwhile")
  func stop() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.stepOnce(leader, [.stop])
    let late = replicas.send(leader, .put("a", "1"))
    replicas.settle()
    #expect(replicas.isWritten(leader, late))
    replicas.advance(.seconds(1))
    #expect(replicas[leader].hasStopped)
    let successor = try #require(replicas.leader)
    #expect(followers.contains(successor))
    let done2 = replicas.call(successor, .put("a", "2"))
    #expect(replicas.isWritten(successor, done2))
  }

  @Test("a stopping leader without a successor ends in time; its writes are unknown")
  func stopAlone() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    let write = replicas.call(leader, .put("a", "1"), timeout: 60_000)
    replicas.step(leader, .stop)
    replicas.advance(.milliseconds(1500))
    #expect(replicas[leader].hasStopped)
    #expect(replicas.error(leader, write)?.outcome == .unknown)
  }

  @Test("a follower stops at once")
  func followerStops() {
    var (replicas, _, followers) = ReplicaTestCluster.withLeader()
    let queued = replicas.send(followers[0], .put("a", "1"))
    replicas.loseInFlight()
    replicas.step(followers[0], .stop)
    #expect(replicas[followers[0]].hasStopped)
    #expect(replicas.error(followers[0], queued)?.outcome == .unknown)
  }
}

@Suite("Frames that wait for the hard state")
struct HardStateBarrierTests {
  private func votes(_ effects: ReplicaEffects) -> Int {
    effects.frames.filter { outbound in
      guard case .raft(let envelope) = outbound.frame else { return false }
      if case .voteReply = envelope.message { return true } else { return false }
    }.count
  }

  private func request(_ candidate: UInt64, _ term: UInt64) -> ReplicaInput {
    let vote = VoteRequest(
      candidacy: Term(term), lastLog: LogPosition(term: Term(term), index: LogIndex(99)),
      isTransfer: true)
    let envelope = Envelope(
      from: NodeID(candidate), to: NodeID(1), term: Term(term), message: .voteRequest(vote))
    return .frame(.raft(envelope), from: NodeID(candidate))
  }

  private func hardStates(_ effects: ReplicaEffects) -> [HardState] {
    effects.storage.compactMap { if case .hardState(let hardState) = $0 { hardState } else { nil } }
  }

  @Test("pitfall 2: a vote leaves only when the disk has it")
  func vote() throws {
    var replicas = ReplicaTestCluster()
    replicas.advance(.milliseconds(5))
    replicas.now = replicas.now + .milliseconds(310)
    let effects = replicas.stepOnce(1, [request(2, 5)])
    #expect(votes(effects) == 0)
    let hardState = try #require(hardStates(effects).first)
    #expect(hardState == HardState(term: Term(5), vote: NodeID(2)))
    #expect(votes(replicas.stepOnce(1, [.hardStateSaved(hardState)])) == 1)
  }

  @Test("with two hard state writes pending, nothing is sent before the second is saved")
  func twoHardStates() throws {
    var replicas = ReplicaTestCluster()
    replicas.advance(.milliseconds(5))
    replicas.now = replicas.now + .milliseconds(310)
    let first = try #require(hardStates(replicas.stepOnce(1, [request(2, 5)])).first)
    let second = try #require(hardStates(replicas.stepOnce(1, [request(3, 6)])).first)
    #expect(votes(replicas.stepOnce(1, [.hardStateSaved(first)])) == 0)
    #expect(votes(replicas.stepOnce(1, [.hardStateSaved(second)])) == 2)
  }

  @Test("a message whose sender does not match its connection is ignored")
  func spoofedSender() {
    var replicas = ReplicaTestCluster()
    let envelope = Envelope(
      from: NodeID(3), to: NodeID(1), term: Term(50),
      message: .heartbeat(Heartbeat(round: 1, commit: .zero)))
    replicas.stepOnce(1, [.frame(.raft(envelope), from: NodeID(2))])
    #expect(replicas[1].replica.core.term == .zero)
  }
}

extension VIPHostAction {
  /// The term of a claim.
  fileprivate var term: Term? { if case .claim(let term, _) = self { term } else { nil } }
}
