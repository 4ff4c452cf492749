import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: acknowledged entries that disks have lost")
struct LostEntryTests {
  /// Node 1 with entries of term 1 up to `last`, restarted with the given changes.
  private func node(last: UInt64, _ change: (inout RecoveredRaftState) -> Void)
    -> SingleNodeHarness
  {
    let entries = [SingleNodeHarness.genesis(3)] + SingleNodeHarness.entries(1, 2...last)
    var recovered = RecoveredRaftState(
      ballot: HardState(term: Term(1), vote: nil), incarnation: DiskIncarnation(100), snapshot: nil,
      base: .origin, slots: entries.map { .entry($0) })
    change(&recovered)
    var harness = SingleNodeHarness()
    harness.node = RaftNode(id: n1, settings: .lan, recovered: recovered, seed: 1, at: harness.now)
    harness.now = harness.now + Settings.lan.minElectionTimeout
    return harness
  }

  private func snapshot(at position: LogPosition) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: position, logTime: .zero,
      membership: Membership(voters: (1...3).map { RaftTestCluster.member($0) }),
      cluster: ClusterID(7, epoch: 1), stateHash: 0)
  }

  @Test("a node that lost its last entry does not campaign, deny it, or vote for a log without it")
  func lostEnd() throws {
    var harness = node(last: 2) { $0.lostEnd = at(1, 3) }
    #expect(try harness.wait(.seconds(10)).preVoteRequests.isEmpty)
    let repair = Message.repairRequest(RepairRequest(wanted: [at(1, 3)]))
    #expect(try harness.receive(repair, term: 1).repairReplies.isEmpty)
    for last in [at(1, 2), at(1, 3)] {
      let request = VoteRequest(candidacy: Term(5), lastLog: last, isTransfer: false)
      let replies = try harness.receive(.preVoteRequest(request), term: 1).preVoteReplies
      #expect(replies.map(\.granted) == [last == at(1, 3)])
    }
    try harness.append([SingleNodeHarness.entry(1, 3)], after: at(1, 2), term: 5)
    try harness.saveHardState()
    #expect(try !harness.wait(.seconds(10)).preVoteRequests.isEmpty)
  }

  @Test("a corrupt entry that is denied or replaced is reported", arguments: [false, true])
  func reported(isReplaced: Bool) throws {
    var harness = SingleNodeHarness(
      log: [1, 1, 1], hardState: HardState(term: Term(1), vote: nil), faulty: [3])
    if isReplaced {
      try harness.append([SingleNodeHarness.entry(2, 3)], after: at(1, 2), term: 2)
    } else {
      let denial = Message.repairReply(RepairReply(entries: [], absent: [at(1, 3)]))
      for peer in [n2, n3] { try harness.receive(denial, from: peer, term: 2) }
    }
    let expected = DiscardedEntries(
      first: at(1, 3), last: at(1, 4), reason: isReplaced ? .replaced : .denied)
    #expect(harness.effects.discarded == [expected])
  }

  @Test(
    "a member finds out that the leader lacks its committed entries, from heartbeats alone",
    arguments: [3, 9] as [UInt64], [false, true])
  func fork(last: UInt64, isCompacted: Bool) throws {
    var member = node(last: last) { recovered in
      recovered.commit = LogIndex(last)
      guard isCompacted else { return }
      (recovered.base, recovered.slots) = (at(1, last), [])
      recovered.snapshot = snapshot(at: at(1, last))
    }
    try member.step(.ballotDurable(member.node.ballot))
    // The leader's first append, the only one with entries, is lost. Each side is node 1 to itself.
    var leader = SingleNodeHarness(log: [1], hardState: HardState(term: Term(1), vote: nil))
    try leader.becomeLeaderAndCommit()
    var fork: LogIndex?
    for _ in 0..<5 where fork == nil {
      try leader.acknowledgeHeartbeat(from: n2)
      var sent = try leader.wait(Settings.lan.heartbeat).messages.filter { $0.to == n3 }
      for _ in 0..<10 where !sent.isEmpty && fork == nil {
        let message = sent.removeFirst().message
        let envelope = Envelope(from: n2, to: n1, term: leader.node.term, message: message)
        let effects = member.node.step(.received(envelope), at: member.now)
        fork = effects.fork
        for reply in effects.appendReplies {
          sent += try leader.receive(.appendReply(reply), from: n3, term: 2).messages
        }
      }
    }
    #expect(fork == LogIndex(3))
  }

  @Test("conflicting entries and snapshots show a fork, but only up to the commit index")
  func contradictions() {
    let append = Append(
      previous: at(1, 2), entries: SingleNodeHarness.entries(2, 3...6), commit: .zero)
    let chunk = SnapshotChunk(snapshot: snapshot(at: at(2, 3)), offset: 0, size: 1, bytes: [0])
    for (message, index) in [(Message.append(append), 4), (.snapshotChunk(chunk), 3 as UInt64)] {
      for commit in [2, 4] as [UInt64] {
        var member = node(last: 4) { $0.commit = LogIndex(commit) }
        let envelope = Envelope(from: n2, to: n1, term: Term(2), message: message)
        let effects = member.node.step(.received(envelope), at: member.now)
        #expect(effects.fork == (commit == 4 ? LogIndex(index) : nil))
      }
    }
  }
}
