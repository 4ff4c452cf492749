import Determinism
import RaftTypes
import Testing

@testable import SimulatedWorld

@Suite("Tracking contact with peers")
struct PeerContactTrackerTests {
  private static let voters = [NodeID(1), NodeID(2), NodeID(3)]

  private func at(_ seconds: UInt64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

  private func leaderTracker() -> PeerContactTracker {
    var tracker = PeerContactTracker()
    tracker.recordLeadership(Term(1), of: 3, at: at(1))
    for round in 1...3 as ClosedRange<UInt64> { tracker.recordHeartbeat(round, at: at(10 + round)) }
    return tracker
  }

  @Test("a heartbeat round is confirmed once a majority acknowledges it or a later one")
  func quorumConfirmation() {
    var tracker = leaderTracker()
    #expect(tracker.lastConfirmedRoundTime(by: Self.voters, for: NodeID(1)) == at(0))
    tracker.recordResponse(1, round: 2)
    #expect(tracker.lastConfirmedRoundTime(by: Self.voters, for: NodeID(1)) == at(12))
    tracker.recordResponse(2, round: 3)
    #expect(tracker.lastConfirmedRoundTime(by: Self.voters, for: NodeID(1)) == at(13))
    tracker.recordResponse(2, round: 1)
    #expect(tracker.lastConfirmedRoundTime(by: Self.voters, for: NodeID(1)) == at(13))
  }

  @Test("a non-voting leader needs a majority of other nodes")
  func nonVotingLeader() {
    var tracker = leaderTracker()
    tracker.recordResponse(1, round: 3)
    #expect(tracker.lastConfirmedRoundTime(by: [NodeID(2), NodeID(3)], for: NodeID(1)) == at(0))
    tracker.recordResponse(2, round: 2)
    #expect(tracker.lastConfirmedRoundTime(by: [NodeID(2), NodeID(3)], for: NodeID(1)) == at(12))
  }

  @Test("a single voter needs no confirmation")
  func singleVoter() {
    #expect(leaderTracker().lastConfirmedRoundTime(by: [NodeID(1)], for: NodeID(1)) == nil)
  }

  @Test("the last leader contact is kept after that leader's term ends")
  func lastLeaderContact() {
    var tracker = leaderTracker()
    tracker.recordLeaderContact(in: Term(2), at: at(20))
    tracker.clearLeader()
    #expect(tracker.followed == nil)
    #expect(tracker.lastLeaderContact?.term == Term(2) && tracker.lastLeaderContact?.at == at(20))
  }

  @Test("a new term starts without acknowledgments")
  func newTerm() {
    var tracker = leaderTracker()
    tracker.recordResponse(1, round: 3)
    tracker.recordLeadership(Term(2), of: 3, at: at(20))
    #expect(tracker.lastConfirmedRoundTime(by: Self.voters, for: NodeID(1)) == at(0))
    #expect(tracker.lastQuorumContact(of: Self.voters, by: NodeID(1)) == at(20))
  }
}
