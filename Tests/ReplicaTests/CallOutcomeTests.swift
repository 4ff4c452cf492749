import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Every call reports its outcome accurately")
struct CallOutcomeTests {
  @Test("a write is answered when it is committed, not before")
  func write() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let tag = replicas.send(leader, .put("a", "1"))
    #expect(replicas.reply(leader, tag) == nil)
    replicas.settle()
    #expect(replicas.isWritten(leader, tag))
    #expect(replicas.stored(leader, "a") == "1")
  }

  @Test("a follower passes a write on, and answers its own client")
  func forwarded() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let tag = replicas.call(followers[0], .put("a", "1"))
    #expect(replicas.isWritten(followers[0], tag))
    #expect(replicas.reply(followers[0], tag)?.header.node == NodeID(UInt64(leader)))
  }

  @Test("an appended write that is not confirmed in time is unknown and not to be repeated")
  func appendedTimeout() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    let tag = replicas.call(leader, .put("a", "1"), timeout: 200)
    replicas.advance(.milliseconds(300))
    let error = replicas.error(leader, tag)
    #expect(error?.code == .timeout)
    #expect(error?.outcome == .unknown)
    #expect(error?.retryable == false)
  }

  @Test("pitfall 18: calls without a leader end with no_quorum and had no effect")
  func queuedTimeout() {
    var replicas = ReplicaTestCluster()
    replicas.isolate(1)
    let write = replicas.call(1, .put("a", "1"), timeout: 100)
    let read = replicas.call(1, .get("a"), timeout: 100)
    replicas.advance(.milliseconds(200))
    for tag in [write, read] {
      #expect(replicas.error(1, tag)?.code == .noQuorum)
      #expect(replicas.error(1, tag)?.outcome == .notApplied)
    }
  }

  @Test("a queued call waits at most three election timeouts, however long its client would")
  func timeout() {
    var replicas = ReplicaTestCluster()
    replicas.isolate(1)
    let tag = replicas.call(1, .put("a", "1"), timeout: 100_000)
    replicas.advance(.milliseconds(1700))
    #expect(replicas.error(1, tag) == nil)
    replicas.advance(.milliseconds(400))
    #expect(replicas.error(1, tag)?.code == .noQuorum)
  }

  @Test("a call that was queued before the first election is answered after it")
  func queuedThenElected() {
    var replicas = ReplicaTestCluster()
    let tag = replicas.call(1, .put("a", "1"))
    let read = replicas.call(2, .get("a"))
    replicas.elect()
    replicas.advance(.milliseconds(200))
    #expect(replicas.isWritten(1, tag))
    #expect(replicas.reply(2, read).map { $0.body } != nil && replicas.error(2, read) == nil)
  }

  @Test("a write whose entry another leader overwrote is proposed again, and happens once")
  func overwritten() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    let tag = replicas.call(leader, .put("a", "lost"))
    #expect(replicas.reply(leader, tag) == nil)
    replicas.advance(.milliseconds(1500))
    let successor = try #require(followers.first { replicas[$0].replica.core.isLeader })
    let other = replicas.call(successor, .put("b", "new"))
    #expect(replicas.isWritten(successor, other))
    let before = replicas[successor].replica.store.revision
    replicas.heal()
    replicas.advance(.milliseconds(500))
    #expect(replicas.isWritten(leader, tag))
    #expect(replicas.stored(successor, "a") == "lost")
    #expect(replicas[successor].replica.store.revision == before.next)
  }

  @Test("pitfall 60: a forward that was lost with its connection is applied once")
  func forwardLost() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (follower, before) = (followers[0], replicas[leader].replica.store.revision)
    let tag = replicas.send(follower, .put("a", "1"))
    replicas.loseInFlight()
    let loss = PeerDisconnect(direction: .outgoing, reset: true, unsent: [])
    replicas.step(follower, .linkLost(NodeID(UInt64(leader)), loss))
    replicas.advance(.milliseconds(100))
    #expect(replicas.isWritten(follower, tag))
    #expect(replicas[leader].replica.store.revision == before.next)
  }

  @Test("a forwarded transfer or snapshot has an unknown outcome if the connection breaks")
  func forwardedActionLost() {
    for request in [ClientRequest.transferLeadership(to: nil), .takeSnapshot] {
      var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
      let tag = replicas.send(followers[0], request)
      replicas.loseInFlight()
      let loss = PeerDisconnect(direction: .outgoing, reset: true, unsent: [])
      replicas.step(followers[0], .linkLost(NodeID(UInt64(leader)), loss))
      #expect(replicas.error(followers[0], tag)?.outcome == .unknown, "\(request)")
      #expect(replicas.error(followers[0], tag)?.retryable == true)
    }
  }

  @Test("pitfall 60: a reply to a call forwarded before a restart is ignored")
  func replyFromEarlierRun() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (follower, peer) = (followers[0], NodeID(UInt64(leader)))
    _ = replicas.call(follower, .put("a", "1"))
    let response = try #require(
      replicas.sent.last { sent in
        if case .forwardReply = sent.1.frame { sent.from == peer } else { false }
      }
    ).1.frame
    replicas.kill(follower)
    replicas.start(follower)
    replicas.advance(.milliseconds(200))
    let tag = replicas.send(follower, .put("b", "2"))
    replicas.loseInFlight()
    replicas.stepOnce(follower, [.frame(response, from: peer)])
    #expect(replicas.reply(follower, tag) == nil)
  }

  @Test("a forward that certainly did not leave is sent again, and happens once")
  func forwardUnsent() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let follower = followers[0]
    let before = replicas[leader].replica.store.revision
    let tag = replicas.send(follower, .put("a", "1"))
    let frame = try #require(replicas.sent.last { $0.from == NodeID(UInt64(follower)) }).1.frame
    replicas.loseInFlight()
    replicas.step(follower, .unsent(frame, to: NodeID(UInt64(leader))))
    replicas.advance(.milliseconds(100))
    #expect(replicas.isWritten(follower, tag))
    #expect(replicas[leader].replica.store.revision == before.next)
  }

  @Test("after a disconnect, sent and unsent writes are each applied once")
  func unsentOfALostLink() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (follower, peer) = (followers[0], NodeID(UInt64(leader)))
    let before = replicas[leader].replica.store.revision
    let first = replicas.send(follower, .put("a", "1"))
    let second = replicas.send(follower, .put("b", "2"))
    let frame = try #require(replicas.sent.last { $0.from == NodeID(UInt64(follower)) }).1.frame
    replicas.loseInFlight()
    replicas.step(
      follower, .linkLost(peer, PeerDisconnect(direction: .outgoing, reset: true, unsent: [frame])))
    replicas.advance(.milliseconds(100))
    #expect(replicas.isWritten(follower, first) && replicas.isWritten(follower, second))
    #expect(replicas[leader].replica.store.revision == before.next.next)
  }

  @Test("an answer to a call that ended already is ignored")
  func lateResponse() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let tag = replicas.send(followers[0], .put("a", "1"), timeout: 50)
    replicas.cutLinks.insert([UInt64(leader), UInt64(followers[0])])
    replicas.settle()
    replicas.now = replicas.now + .milliseconds(100)
    replicas.step(followers[0], .timePassed)
    #expect(replicas.error(followers[0], tag)?.outcome == .unknown)
    replicas.heal()
    replicas.advance(.milliseconds(100))
    #expect(replicas.error(followers[0], tag)?.outcome == .unknown)
  }

  @Test("a node refuses more calls than its limit, without effect")
  func overloaded() {
    var replicas = ReplicaTestCluster { $0.limits.calls = 2 }
    replicas.isolate(1)
    _ = replicas.call(1, .put("a", "1"))
    _ = replicas.call(1, .put("a", "2"))
    let third = replicas.call(1, .put("a", "3"))
    #expect(replicas.error(1, third)?.code == .overloaded)
    #expect(replicas.error(1, third)?.outcome == .notApplied)
  }

  @Test("a full disk refuses writes without effect, serves reads, and resumes by itself")
  func diskFull() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let done = replicas.call(leader, .put("a", "1"))
    #expect(replicas.isWritten(leader, done))
    // Fill every disk, because a leader with the only full disk would transfer leadership.
    for number in followers { replicas.step(number, .diskFull(true)) }
    replicas.advance(.milliseconds(100))
    replicas.step(leader, .diskFull(true))
    let rejected = replicas.call(leader, .put("a", "2"))
    let forwarded = replicas.call(followers[0], .put("a", "3"))
    #expect(replicas.error(leader, rejected)?.code == .diskFull)
    #expect(replicas.error(followers[0], forwarded)?.code == .diskFull)
    #expect(replicas.error(followers[0], forwarded)?.outcome == .notApplied)
    let read3 = replicas.call(leader, .get("a"))
    #expect(replicas.reply(leader, read3)?.value == "1")
    replicas.step(leader, .diskFull(false))
    let done2 = replicas.call(leader, .put("a", "4"))
    #expect(replicas.isWritten(leader, done2))
  }

  @Test("a call that cannot be read is refused by the leader, without effect")
  func malformedForward() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let peer = NodeID(UInt64(followers[0]))
    let effects = replicas.step(
      leader, .frame(.forward(PeerRPCMessage(id: 77, bytes: [0xff, 0x01])), from: peer))
    let reply = try #require(
      effects.frames.compactMap { outbound -> PeerRPCMessage? in
        if case .forwardReply(let reply) = outbound.frame { reply } else { nil }
      }.first)
    guard case .failed(let error) = try ClientReply(decoding: reply.bytes).body else {
      Issue.record("a damaged call was not refused")
      return
    }
    #expect(reply.id == 77 && error.code == .badRequest && error.outcome == .notApplied)
  }

  @Test("a transfer whose short timeout expires during an election does not blame the quorum")
  func shortTransfer() {
    var replicas = ReplicaTestCluster()
    replicas.isolate(1)
    let short = replicas.call(1, .transferLeadership(to: nil), timeout: 1)
    let long = replicas.call(1, .transferLeadership(to: nil), timeout: 5000)
    replicas.advance(.seconds(6))
    #expect(replicas.error(1, short)?.code == .noQuorum)
    #expect(replicas.error(1, short)?.message.contains("allow more time") == true)
    #expect(replicas.error(1, long)?.message.contains("majority") == true)
  }
}
