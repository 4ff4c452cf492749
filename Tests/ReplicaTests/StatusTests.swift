import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Status")
struct StatusTests {
  private func document(_ reply: ClientReply?) -> ClusterStatus? {
    if case .status(let status)? = reply?.body { status } else { nil }
  }

  @Test("every node gives the same picture of the cluster")
  func complete() throws {
    var (trio, leader, followers) = Trio.led()
    _ = trio.call(leader, .put("a", "1"))
    trio.pass(.milliseconds(100))
    for number in [leader] + followers {
      let tag = trio.call(number, .clusterStatus)
      let status = try #require(document(trio.reply(number, tag)))
      #expect(status.leader == NodeID(UInt64(leader)))
      #expect(status.nodes.count == 3 && status.nodes.allSatisfy(\.reachable))
      #expect(status.canLose == 1)
      #expect(status.vip?.holder == NodeID(UInt64(leader)))
      #expect(Set(status.nodes.map(\.stateHash)).count == 1)
    }
  }

  @Test("an unreachable node is waited for a moment, and then shown as unreachable")
  func unreachable() throws {
    var (trio, leader, followers) = Trio.led()
    let dead = followers[0]
    trio.kill(dead)
    let tag = trio.call(leader, .clusterStatus)
    trio.pass(.milliseconds(240))
    #expect(trio.reply(leader, tag) == nil)
    trio.pass(.milliseconds(20))
    let found = try #require(document(trio.reply(leader, tag)))
    let missing = try #require(found.nodes.first { $0.id == NodeID(UInt64(dead)) })
    #expect(!missing.reachable && missing.role == .unknown)
    #expect(found.canLose == 0)
  }

  @Test("a voter that answers and stands still is not one of those who may be counted on")
  func standsStill() throws {
    var (trio, leader, followers) = Trio.led()
    trio[followers[0]].storage.isHeld = true
    _ = trio.call(leader, .put("a", "1"))
    trio.pass(.seconds(1))
    for number in 1...3 {
      let tag = trio.call(number, .clusterStatus)
      let status = try #require(document(trio.reply(number, tag)))
      #expect(status.nodes.count(where: \.reachable) == 3)
      #expect(status.canLose == 0)
    }
    trio[followers[0]].storage.isHeld = false
    trio.pass(.milliseconds(100))
    let tag = trio.call(followers[1], .clusterStatus)
    #expect(document(trio.reply(followers[1], tag))?.canLose == 1)
  }

  @Test("after its connection broke a voter counts again when it has said what it holds")
  func comesBack() throws {
    var (trio, leader, followers) = Trio.led()
    _ = trio.call(leader, .put("a", "1"))
    trio.pass(.milliseconds(100))
    let loss = LinkLoss(direction: .outgoing, reset: true, unsent: [])
    trio.turn(leader, [.linkLost(NodeID(UInt64(followers[0])), loss)])
    #expect(trio[leader].replica.core.spareVoters == 0)
    trio.pass(.milliseconds(100))
    #expect(trio[leader].replica.core.spareVoters == 1)
  }

  @Test("without a leader nobody can be lost")
  func leaderless() throws {
    var (trio, leader, followers) = Trio.led()
    trio.kill(leader)
    trio.kill(followers[0])
    trio.pass(.seconds(1))
    let tag = trio.call(followers[1], .clusterStatus)
    trio.pass(.milliseconds(300))
    let status = try #require(document(trio.reply(followers[1], tag)))
    #expect(status.leader == nil && status.canLose == 0)
  }

  @Test("a node lags behind what its leader committed, not behind what it has in its own log")
  func lag() throws {
    var (trio, leader, followers) = Trio.led()
    #expect(trio[followers[0]].replica.lag == 0)
    let (term, last) = (trio[leader].replica.core.term, trio[leader].replica.core.log.last)
    let append = Append(
      previous: LogPosition(term: term, index: LogIndex(last.index.number + 9)), entries: [],
      commit: LogIndex(last.index.number + 7))
    let envelope = Envelope(
      from: NodeID(UInt64(leader)), to: NodeID(UInt64(followers[0])), term: term,
      message: .append(append))
    trio.turn(followers[0], [.frame(.raft(envelope), from: envelope.from)])
    #expect(trio[followers[0]].replica.lag == 7)
  }

  @Test("a released node is asked and answered as it asks and answers")
  func released() throws {
    var (trio, leader, _) = Trio.led()
    trio.pass(.milliseconds(100))
    let report = trio[leader].replica.ownReport
    let short = report.answer(to: [])
    let long = report.answer(to: NodeReport.question)
    let newest = report.answer(to: NodeReport.questionWithBackups)
    var released = report.status
    released.makesBackups = nil
    #expect(long.starts(with: short) && newest.dropLast() == long)
    #expect(try NodeReport(decoding: newest) == report)
    #expect(try NodeReport(decoding: long).votersInStep == report.votersInStep)
    #expect(try NodeReport(decoding: short).votersInStep == nil)
    for bytes in [short, long] { #expect(try NodeReport(decoding: bytes).status == released) }
    #expect(throws: DecodingFault.self) { try NodeReport(decoding: newest + [0]) }
    #expect(throws: DecodingFault.self) { try NodeReport(decoding: long.dropLast()) }
  }

  @Test("a node remarks that it could not hold the address")
  func remarks() throws {
    var (trio, _, followers) = Trio.led()
    trio.step(followers[0], .addressObstacle("no guard"))
    let report = trio[followers[0]].replica.ownReport
    #expect(report.status.remarks == ["cannot hold the VIP: no guard"])
    #expect(try NodeReport(decoding: report.answer(to: NodeReport.questionWithBackups)) == report)
    #expect(try NodeReport(decoding: report.answer(to: [])).status.remarks.isEmpty)
  }

  @Test("a second process on a copy of a member's disk is named while it runs")
  func copies() throws {
    var (trio, leader, followers) = Trio.led()
    func remarks() throws -> [String] {
      let tag = trio.call(leader, .clusterStatus)
      let status = try #require(document(trio.reply(leader, tag)))
      return status.nodes.flatMap(\.remarks)
    }
    let copied = NodeID(UInt64(followers[0]))
    trio.step(leader, .copyMet(copied, at: "10.0.0.9"))
    trio.step(followers[0], .copyMet(copied, at: "10.0.0.9"))
    let found = try remarks()
    #expect(found.count == 2 && found.allSatisfy { $0.contains("10.0.0.9") }, "\(found)")
    trio.pass(.seconds(11))
    #expect(try remarks().isEmpty)
  }

  @Test("pitfall 69: a node whose disk names no cluster never leads one")
  func emptyDisk() {
    var trio = Trio()
    trio[1].replica = Replica(
      settings: Trio.settings(1) { $0.cluster = nil },
      recovered: Recovered(
        ballot: .blank, incarnation: DiskIncarnation(9), snapshot: nil, base: .origin, slots: []),
      store: Store(), seed: 1, at: trio.now)
    trio.isolate(1)
    trio.pass(.seconds(10))
    #expect(trio[1].replica.core.term == .zero)
    #expect(!trio[1].events.contains { if case .campaigning = $0 { true } else { false } })
    let tag = trio.call(1, .put("a", "1"), timeout: 100)
    trio.pass(.milliseconds(200))
    #expect(trio.error(1, tag)?.outcome == .notApplied)
  }

  @Test("a new leader's first heartbeat does not tell a node whether it has caught up")
  func firstHeartbeat() throws {
    var (trio, leader, followers) = Trio.led()
    trio.pass(.milliseconds(100))
    #expect(trio[followers[0]].replica.hasAppliedInTerm)
    let envelope = Envelope(
      from: NodeID(UInt64(followers[1])), to: NodeID(UInt64(followers[0])),
      term: trio[leader].replica.core.term.next,
      message: .heartbeat(Heartbeat(round: 1, commit: .zero)))
    trio.turn(followers[0], [.frame(.raft(envelope), from: envelope.from)])
    #expect(trio[followers[0]].replica.lag == 0)
    #expect(!trio[followers[0]].replica.hasAppliedInTerm)
  }

  @Test("a renewed disk that a node met before it led is taken in, and not counted as the old one")
  func diskMetEarlier() {
    var (trio, leader, followers) = Trio.led()
    let (next, renewed) = (followers[0], NodeID(UInt64(followers[1])))
    trio.turn(next, [.peerDisk(renewed, DiskIncarnation(77))])
    _ = trio.call(leader, .transferLeadership(to: NodeID(UInt64(next))))
    trio.pass(.milliseconds(500))
    let member = trio[next].replica.core.membership?.members[renewed]
    #expect(member?.incarnation == DiskIncarnation(77))
  }
}
