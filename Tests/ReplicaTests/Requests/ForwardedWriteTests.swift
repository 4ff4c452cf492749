import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("A follower learns the outcome of a forwarded write from its log")
final class ForwardedWriteTests {
  private var replicas: ReplicaTestCluster
  private let leader: Int
  private let followers: [Int]
  private var follower: Int { followers[1] }
  private let add = Command(.add(Increment(key: Bytes("n".utf8), amount: 1))).encoded()[...]

  init() {
    (replicas, leader, followers) = ReplicaTestCluster.withLeader()
  }

  private func id(_ number: Int) -> NodeID { NodeID(UInt64(number)) }

  /// Submits an increment and intercepts the frame that forwards it.
  private func intercept(at number: Int? = nil) throws -> (tag: UInt64, frame: PeerFrame) {
    let tag = replicas.send(number ?? follower, .write(add))
    return (tag, try #require(replicas.takeInFlight().last).1.frame)
  }

  private func loseLink(at number: Int, _ direction: PeerDisconnect.Direction = .outgoing) {
    let loss = PeerDisconnect(direction: direction, reset: true, unsent: [])
    replicas.stepOnce(number, [.linkLost(id(leader), loss)])
  }

  private func killLeader() {
    replicas.kill(leader)
    for number in followers { loseLink(at: number, .incoming) }
  }

  private func respond(to frame: PeerFrame, with error: ClientError) {
    guard case .forward(let message) = frame else { preconditionFailure("\(frame)") }
    let reply = ClientReply(header: replicas[leader].replica.replyHeader, body: .failed(error))
    let response = PeerRPCMessage(id: message.id, bytes: reply.encoded()[...])
    replicas.step(follower, .frame(.forwardReply(response), from: id(leader)))
  }

  private func dropResponses() {
    replicas.settle { if case .forwardReply = $0 { true } else { false } }
  }

  private func expectAppliedOnce(_ tags: UInt64..., at number: Int? = nil) {
    for tag in tags { #expect(replicas.isWritten(number ?? follower, tag)) }
    replicas.advance(.seconds(2))
    #expect(replicas.stored(follower, "n") == "\(tags.count)")
  }

  @Test(
    "after a crash, the successor and its follower respond within a heartbeat interval",
    arguments: [0, 1], [false, true])
  func crash(index: Int, isReplicated: Bool) throws {
    let number = followers[index]
    let tag = replicas.send(number, .write(add))
    if isReplicated { dropResponses() } else { replicas.loseInFlight() }
    let reads = [ClientRequest.get("n"), .membership].map { replicas.send(number, $0) }
    killLeader()
    replicas.advance(.milliseconds(30))
    #expect(replicas.leader == followers[0])
    for read in reads {
      #expect(replicas.reply(number, read) != nil && replicas.error(number, read) == nil)
    }
    let header = try #require(replicas.reply(number, tag)).header
    #expect(header.revision == replicas[followers[0]].replica.store.revision)
    expectAppliedOnce(tag, at: number)
  }

  @Test("an idle successor is asked for its commit index")
  func idleSuccessor() throws {
    let write = try intercept()
    killLeader()
    replicas.advance(.milliseconds(30))
    expectAppliedOnce(write.tag)
  }

  @Test("a write lost with its connection is resent in the same term, and a late copy is dropped")
  func lostLink() throws {
    let (write, term) = (try intercept(), replicas[leader].replica.core.term)
    loseLink(at: follower)
    replicas.advance(.milliseconds(70))
    replicas.step(leader, .frame(write.frame, from: id(follower)))
    expectAppliedOnce(write.tag)
    #expect(replicas[leader].replica.core.term == term)
  }

  @Test("a write is resent if its rejection is lost without notice")
  func lostRejection() {
    replicas.step(leader, .memoryLow(true))
    let tag = replicas.send(follower, .write(add))
    dropResponses()
    replicas.step(leader, .memoryLow(false))
    replicas.advance(.milliseconds(700))
    expectAppliedOnce(tag)
  }

  @Test("reordered and duplicated frames apply each write once")
  func reordered() throws {
    let (first, second) = (try intercept(), try intercept())
    for frame in [second.frame, second.frame, first.frame] {
      replicas.step(leader, .frame(frame, from: id(follower)))
    }
    replicas.advance(.milliseconds(70))
    expectAppliedOnce(first.tag, second.tag)
  }

  @Test("a leader that was elected again drops a write of its earlier term")
  func earlierTerm() throws {
    let write = try intercept()
    for (from, to) in [(leader, followers[0]), (followers[0], leader)] {
      _ = replicas.call(from, .transferLeadership(to: id(to)))
      replicas.advance(.milliseconds(200))
    }
    try #require(replicas.leader == leader)
    replicas.step(leader, .frame(write.frame, from: id(follower)))
    expectAppliedOnce(write.tag)
  }

  @Test("a leader's stop does not reach the client", arguments: [false, true])
  func stopping(isUnknown: Bool) throws {
    let write = try intercept()
    let error = ClientError(
      .stopping, "stopping", outcome: isUnknown ? .unknown : .notApplied, retryable: false)
    respond(to: write.frame, with: error)
    replicas.advance(.milliseconds(70))
    expectAppliedOnce(write.tag)
  }

  @Test("an entry of an earlier process run is not mistaken for a new write")
  func earlierRun() throws {
    let old = try intercept()
    replicas.kill(follower)
    replicas.start(follower)
    replicas.advance(.milliseconds(500))
    let new = try intercept()
    replicas.step(leader, .frame(old.frame, from: id(follower)))
    replicas.advance(.milliseconds(100))
    #expect(replicas.stored(follower, "n") == "1" && replicas.reply(follower, new.tag) == nil)
  }

  @Test("a write that a snapshot may include is unknown, and is not resent")
  func snapshot() throws {
    let write = try intercept()
    replicas.isolate(follower)
    replicas.step(leader, .frame(write.frame, from: id(follower)))
    _ = replicas.call(leader, .takeSnapshot)
    let (descriptor, view) = try #require(replicas[leader].storage.snapshot)
    replicas.step(follower, .snapshotLoaded(descriptor, FakeStorage.load(view, descriptor)))
    replicas.heal()
    replicas.advance(.seconds(2))
    #expect(replicas.error(follower, write.tag)?.outcome == .unknown)
    #expect(replicas.stored(leader, "n") == "1")
  }

  @Test("without a quorum, a write is unknown at its deadline")
  func deadline() throws {
    let write = try intercept()
    replicas.kill(followers[0])
    killLeader()
    replicas.advance(.milliseconds(5100))
    let error = try #require(replicas.error(follower, write.tag))
    #expect(error.code == .timeout && error.outcome == .unknown)
  }

  @Test("a client cannot supply an ID")
  func suppliedID() throws {
    let supplied = ForwardedWriteID(node: id(follower), run: 1, term: Term(1), sequence: 1)
    let command = try #require(Command.forwarded(add, as: supplied))
    for number in [leader, follower] {
      let tag = replicas.call(number, .write(command))
      #expect(replicas.error(number, tag)?.code == .badRequest)
    }
  }
}
