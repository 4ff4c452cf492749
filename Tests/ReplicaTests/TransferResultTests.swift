import ClientProtocol
import Determinism
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

/// In each test, the target of a transfer deposes the leader but receives no votes.
@Suite("The result of a leadership transfer whose target loses the election")
struct TransferResultTests {
  private var replicas = ReplicaTestCluster()
  private let leader: Int

  init() {
    leader = replicas.elect()
    replicas.advance(.seconds(1))
  }

  private func id(_ number: Int) -> NodeID { NodeID(UInt64(number)) }

  /// Advances time and drops the Raft messages that `isDropped` selects.
  private mutating func advance(_ span: TimeSpan, dropping isDropped: (Envelope) -> Bool) {
    let end = replicas.now + span
    while replicas.now < end {
      replicas.now = replicas.now + .milliseconds(5)
      for number in 1...3 { replicas.stepOnce(number, [.timePassed]) }
      replicas.settle { if case .raft(let envelope) = $0 { isDropped(envelope) } else { false } }
    }
  }

  /// Requests a transfer at `node`, and kills the target while it is a candidate.
  private mutating func depose(at node: Int, to target: Int?) throws -> (tag: UInt64, other: Int) {
    let tag = replicas.send(node, .transferLeadership(to: target.map(id)))
    advance(.milliseconds(100)) { if case .voteReply = $0.message { true } else { false } }
    try #require(replicas.leader == nil)
    let candidate = try #require(
      (1...3).first { if case .candidate = replicas[$0].replica.core.role { true } else { false } })
    replicas.kill(candidate)
    #expect(replicas.reply(node, tag) == nil)
    return (tag, 6 - leader - candidate)
  }

  private mutating func elect(_ winner: Int) throws {
    let winnerID = id(winner)
    advance(.seconds(2)) {
      if case .preVoteRequest = $0.message { $0.from != winnerID } else { false }
    }
    try #require(replicas.leader == winner)
  }

  @Test(
    "a transfer to a named node fails, whichever other node wins",
    arguments: [false, true], [false, true])
  mutating func namedTarget(isForwarded: Bool, isReelected: Bool) throws {
    let target = leader % 3 + 1
    let node = isForwarded ? 6 - leader - target : leader
    let (tag, other) = try depose(at: node, to: target)
    let winner = isReelected ? leader : other
    try elect(winner)
    let error = try #require(replicas.error(node, tag))
    #expect(error.code == .transferFailed && !error.retryable && error.leader?.id == id(winner))
  }

  @Test("a transfer without a target fails, whichever other node wins", arguments: [false, true])
  mutating func chosenTarget(isReelected: Bool) throws {
    let (tag, other) = try depose(at: leader, to: nil)
    try elect(isReelected ? leader : other)
    #expect(replicas.error(leader, tag)?.code == .transferFailed)
  }

  @Test("the outcome is unknown if no node wins")
  mutating func noWinner() throws {
    let (tag, other) = try depose(at: leader, to: nil)
    replicas.kill(other)
    replicas.advance(.seconds(6))
    let error = try #require(replicas.error(leader, tag))
    #expect(error.code == .timeout && error.outcome == .unknown)
  }
}
