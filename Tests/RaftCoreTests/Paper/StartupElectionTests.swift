import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("§5.2 The first election after a start")
struct StartupElectionTests {
  private let startTime = Instant(nanoseconds: 1_000_000_000)

  /// A node that took `recoveryTime` to load its state from disk.
  private func node(_ id: NodeID = n1, recoveryTime: TimeSpan) -> (RaftNode, Instant) {
    let now = startTime + recoveryTime
    let recovered = RecoveredRaftState(
      ballot: .blank, incarnation: RaftTestCluster.member(id.number).incarnation, snapshot: nil,
      base: .origin, slots: [.entry(SingleNodeHarness.genesis(3))])
    return (
      RaftNode(id: id, settings: .lan, recovered: recovered, seed: 1, at: now, since: startTime),
      now
    )
  }

  private func preVote(from peer: NodeID, to id: NodeID) -> Input {
    let request = VoteRequest(candidacy: Term(1), lastLog: at(0, 1), isTransfer: false)
    return .received(
      Envelope(from: peer, to: id, term: .zero, message: .preVoteRequest(request)))
  }

  @Test("after a long recovery, a node sends pre-votes immediately and retries quickly")
  func atOnce() {
    var (node, now) = node(recoveryTime: .seconds(2))
    #expect(node.step(.timePassed, at: now).preVoteRequests.count == 2)
    now = node.nextDeadline
    #expect(now.since(startTime + .seconds(2)) < .milliseconds(20))
    #expect(node.step(.timePassed, at: now).preVoteRequests.count == 2)
  }

  @Test("fast retries end after one election timeout")
  func fastRetriesEnd() {
    var (node, now) = node(recoveryTime: .seconds(2))
    while now < startTime + .milliseconds(2300) {
      _ = node.step(.timePassed, at: now)
      now = max(node.nextDeadline, now + .microseconds(1))
    }
    _ = node.step(.timePassed, at: now)
    #expect(node.nextDeadline >= now + Settings.lan.minElectionTimeout)
  }

  @Test("a restarted node neither campaigns nor votes within the minimum election timeout")
  func silence() {
    for recoveryTime in [TimeSpan.zero, .milliseconds(100), .milliseconds(299)] {
      var (node, now) = node(recoveryTime: recoveryTime)
      #expect(node.nextDeadline >= startTime + Settings.lan.minElectionTimeout)
      let response = node.step(preVote(from: n2, to: n1), at: now)
      #expect(response.preVoteReplies.map(\.granted) == [false])
      now = startTime + Settings.lan.minElectionTimeout
      let later = node.step(preVote(from: n2, to: n1), at: now)
      #expect(later.preVoteReplies.map(\.granted) == [true])
    }
  }

  @Test("of two simultaneous pre-candidates, the lower ID continues")
  func yields() {
    for (id, peer, continues) in [(n1, n2, true), (n2, n1, false)] {
      var (node, now) = node(id, recoveryTime: .seconds(2))
      _ = node.step(.timePassed, at: now)
      now = now + .milliseconds(1)
      let effects = node.step(preVote(from: peer, to: id), at: now)
      #expect(effects.preVoteReplies.map(\.granted) == [true])
      let yes = Envelope(
        from: peer, to: id, term: .zero, message: .preVoteReply(.granting(Term(1))))
      _ = node.step(.received(yes), at: now)
      #expect((node.ballot.vote == id) == continues)
    }
  }
}
