import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Pipelined writes are applied in order")
final class PipelinedWriteTests {
  private var replicas: ReplicaTestCluster
  private let leader: Int
  private let followers: [Int]
  private var tags: [UInt64] = []

  init() { (replicas, leader, followers) = ReplicaTestCluster.withLeader() }

  /// Submits the pipeline's next request, by default a put of its number.
  private func send(at node: Int, _ request: ClientRequest? = nil, timeout: UInt32 = 5000) {
    var call = ClientCall(request ?? .put("k", "\(tags.count)"), timeoutMilliseconds: timeout)
    call.pipeline = 7
    tags.append(1000 + UInt64(tags.count))
    replicas.stepOnce(node, [.call(call, tag: tags[tags.count - 1])])
  }

  /// The revisions of the successful writes, in the order of their requests.
  private func revisions(at node: Int) -> [Revision] {
    tags.compactMap {
      if case .written(let result)? = replicas.reply(node, $0)?.body {
        result.revision
      } else {
        nil
      }
    }
  }

  private func expectAllInOrder(at node: Int) {
    replicas.advance(.seconds(2))
    let revisions = revisions(at: node)
    #expect(revisions.count == tags.count && revisions == revisions.sorted())
    #expect(replicas.stored(node, "k") == "\(tags.count - 1)")
  }

  /// Delivers the frames in flight, but not those that they cause.
  private func deliverOnce(dropping isDropped: (PeerFrame) -> Bool = { _ in false }) {
    for (from, outbound) in replicas.takeInFlight() where !isDropped(outbound.frame) {
      replicas.stepOnce(Int(outbound.to.number), [.frame(outbound.frame, from: from)])
    }
    for node in 1...3 where replicas[node].isUp {
      replicas.stepOnce(node, replicas[node].storage.runPendingJobs() + [.timePassed])
    }
    replicas.now = replicas.now + .milliseconds(2)
  }

  @Test("the writes are in flight together", arguments: [true, false])
  func batch(atLeader: Bool) {
    let node = atLeader ? leader : followers[0]
    let before = replicas[leader].replica.core.log.last.index
    for _ in 0..<5 { send(at: node) }
    deliverOnce()
    #expect(replicas[leader].replica.core.log.last.index.number == before.number + 5)
    expectAllInOrder(at: node)
  }

  @Test("a leader move fails and reorders none", arguments: 0..<3)
  func leaderMove(origin: Int) {
    let node = ([leader] + followers)[origin]
    for round in 0..<40 {
      if round == 3 {
        _ = replicas.send(leader, .transferLeadership(to: NodeID(UInt64(followers[0]))))
      }
      send(at: node)
      deliverOnce()
    }
    expectAllInOrder(at: node)
    #expect(replicas.leader == followers[0])
  }

  @Test("a leader's crash fails and reorders none", arguments: [0, 1])
  func leaderCrash(origin: Int) {
    replicas.kill(leader)
    for _ in 0..<3 { send(at: followers[origin]) }
    let loss = PeerDisconnect(direction: .incoming, reset: true, unsent: [])
    for node in followers { replicas.stepOnce(node, [.linkLost(NodeID(UInt64(leader)), loss)]) }
    for _ in 0..<40 {
      send(at: followers[origin])
      deliverOnce()
    }
    expectAllInOrder(at: followers[origin])
  }

  @Test("a lost write is not resent after a later one was applied")
  func overtaken() {
    send(at: followers[0])
    replicas.loseInFlight()
    send(at: followers[0])
    replicas.advance(.seconds(2))
    #expect(replicas.error(followers[0], tags[0])?.outcome == .notApplied)
    #expect(replicas.stored(leader, "k") == "1")
  }

  @Test("a read-only transaction sees the write before it, and not the one after it")
  func readOnlyTransaction() {
    let read = Transaction(
      compare: [], success: [.range(RangeQuery(range: .key(Bytes("k".utf8))))], failure: [])
    send(at: leader)
    send(at: leader, .write(Command(.transaction(read)).encoded()[...]))
    send(at: leader)
    expectAllInOrder(at: leader)
    #expect(revisions(at: leader).dropFirst().first == revisions(at: leader).first)
  }

  @Test("a write that times out while it waits says so, and holds up no later one")
  func timeout() {
    let read = Transaction(compare: [], success: [], failure: [])
    replicas.isolate(followers[0])
    send(at: followers[0], .write(Command(.transaction(read)).encoded()[...]), timeout: 80)
    send(at: followers[0], timeout: 20)
    send(at: followers[0])
    replicas.advance(.milliseconds(50))
    replicas.heal()
    replicas.advance(.seconds(2))
    let error = replicas.error(followers[0], tags[1])
    #expect(error?.code == .timeout && error?.outcome == .notApplied)
    #expect(replicas.stored(leader, "k") == "2")
  }

  @Test("lost frames and leader moves never reorder successful writes", arguments: 1...6)
  func randomFaults(seed: Int) {
    var random = SeededRandom(seed: UInt64(seed))
    let node = 1 + Int(random.below(3))
    for _ in 0..<100 {
      if random.chance(1, in: 15) {
        _ = replicas.send(node, .transferLeadership(to: NodeID(1 + random.below(3))))
      }
      send(at: node, timeout: 2000)
      deliverOnce { _ in random.chance(1, in: 30) }
    }
    replicas.advance(.milliseconds(2100))
    #expect(tags.allSatisfy { replicas.reply(node, $0) != nil })
    #expect(revisions(at: node) == revisions(at: node).sorted())
  }
}
