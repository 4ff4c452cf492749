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
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.milliseconds(100))
    for number in [leader] + followers {
      let tag = replicas.call(number, .clusterStatus)
      let status = try #require(document(replicas.reply(number, tag)))
      #expect(status.leader == NodeID(UInt64(leader)))
      #expect(status.nodes.count == 3 && status.nodes.allSatisfy(\.reachable))
      #expect(status.canLose == 1)
      #expect(status.vip?.holder == NodeID(UInt64(leader)))
      #expect(Set(status.nodes.map(\.stateHash)).count == 1)
    }
  }

  @Test("an unreachable node is waited for a moment, and then shown as unreachable")
  func unreachable() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let dead = followers[0]
    replicas.kill(dead)
    let tag = replicas.call(leader, .clusterStatus)
    replicas.advance(.milliseconds(240))
    #expect(replicas.reply(leader, tag) == nil)
    replicas.advance(.milliseconds(20))
    let found = try #require(document(replicas.reply(leader, tag)))
    let missing = try #require(found.nodes.first { $0.id == NodeID(UInt64(dead)) })
    #expect(!missing.reachable && missing.role == .unknown)
    #expect(found.canLose == 0)
  }

  @Test("a responsive but stalled voter does not count toward fault tolerance")
  func stalledVoter() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas[followers[0]].storage.isStalled = true
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.seconds(1))
    for number in 1...3 {
      let tag = replicas.call(number, .clusterStatus)
      let status = try #require(document(replicas.reply(number, tag)))
      #expect(status.nodes.count(where: \.reachable) == 3)
      #expect(status.canLose == 0)
    }
    replicas[followers[0]].storage.isStalled = false
    replicas.advance(.milliseconds(100))
    let tag = replicas.call(followers[1], .clusterStatus)
    #expect(document(replicas.reply(followers[1], tag))?.canLose == 1)
  }

  @Test("a voter that has just restarted from an old copy does not count toward fault tolerance")
  func oldCopy() {
    var replicas = ReplicaTestCluster()
    let copies = replicas.nodes.map(\.storage)
    let leader = replicas.elect()
    let follower = leader % 3 + 1
    replicas.advance(.milliseconds(100))
    replicas.kill(follower)
    replicas[follower].storage = copies[follower - 1]
    replicas.start(follower)
    let tag = replicas.call(leader, .clusterStatus)
    #expect(replicas[leader].replica.core.spareVoters == 1, "the leader has not noticed yet")
    #expect(document(replicas.reply(leader, tag))?.canLose == 0)
  }

  @Test("after its connection broke a voter counts again when it has said what it holds")
  func comesBack() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.milliseconds(100))
    let loss = PeerDisconnect(direction: .outgoing, reset: true, unsent: [])
    replicas.stepOnce(leader, [.linkLost(NodeID(UInt64(followers[0])), loss)])
    #expect(replicas[leader].replica.core.spareVoters == 0)
    replicas.advance(.milliseconds(100))
    #expect(replicas[leader].replica.core.spareVoters == 1)
  }

  @Test("without a leader, fault tolerance is zero")
  func leaderless() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.kill(leader)
    replicas.kill(followers[0])
    replicas.advance(.seconds(1))
    let tag = replicas.call(followers[1], .clusterStatus)
    replicas.advance(.milliseconds(300))
    let status = try #require(document(replicas.reply(followers[1], tag)))
    #expect(status.leader == nil && status.canLose == 0)
  }

  @Test("a node lags behind what its leader committed, not behind what it has in its own log")
  func lag() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    #expect(replicas[followers[0]].replica.lag == 0)
    let (term, last) = (replicas[leader].replica.core.term, replicas[leader].replica.core.log.last)
    let append = Append(
      previous: LogPosition(term: term, index: LogIndex(last.index.number + 9)), entries: [],
      commit: LogIndex(last.index.number + 7))
    let envelope = Envelope(
      from: NodeID(UInt64(leader)), to: NodeID(UInt64(followers[0])), term: term,
      message: .append(append))
    replicas.stepOnce(followers[0], [.frame(.raft(envelope), from: envelope.from)])
    #expect(replicas[followers[0]].replica.lag == 7)
  }

  @Test(
    "every request gets the whole report, also the short one of a stopping 0.4.0",
    arguments: [[1], [3]] as [Bytes])
  func report(query: Bytes) throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let request = PeerFrame.statusRequest(PeerRPCMessage(id: 9, bytes: query))
    replicas.step(leader, .frame(request, from: NodeID(UInt64(followers[0]))))
    let replies = replicas.sent.compactMap {
      if case .statusReply(let reply) = $0.1.frame { reply.bytes } else { nil }
    }
    let bytes = try #require(replies.last)
    #expect(try NodeStatusReport(decoding: bytes) == replicas[leader].replica.ownReport)
    #expect(throws: BinaryDecodingError.self) { try NodeStatusReport(decoding: bytes + [0]) }
    #expect(throws: BinaryDecodingError.self) { try NodeStatusReport(decoding: bytes.dropLast()) }
  }

  @Test("a node warns that it cannot hold the VIP")
  func warnings() throws {
    var (replicas, _, followers) = ReplicaTestCluster.withLeader()
    replicas.step(followers[0], .addressProblem("no guard"))
    let report = replicas[followers[0]].replica.ownReport
    #expect(report.status.remarks == ["cannot hold the VIP: no guard"])
    #expect(try NodeStatusReport(decoding: report.encoded()).status == report.status)
  }

  @Test("a second process on a copy of a member's disk is named while it runs")
  func duplicateNode() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    func warnings() throws -> [String] {
      let tag = replicas.call(leader, .clusterStatus)
      let status = try #require(document(replicas.reply(leader, tag)))
      return status.nodes.flatMap(\.remarks)
    }
    let copied = NodeID(UInt64(followers[0]))
    replicas.step(leader, .duplicateNode(copied, at: "10.0.0.9"))
    replicas.step(followers[0], .duplicateNode(copied, at: "10.0.0.9"))
    let found = try warnings()
    #expect(found.count == 2 && found.allSatisfy { $0.contains("10.0.0.9") }, "\(found)")
    replicas.advance(.seconds(11))
    #expect(try warnings().isEmpty)
  }

  @Test("pitfall 69: a node whose disk names no cluster never leads one")
  func emptyDisk() {
    var replicas = ReplicaTestCluster()
    replicas[1].replica = Replica(
      settings: ReplicaTestCluster.settings(1) { $0.cluster = nil },
      recovered: RecoveredRaftState(
        ballot: .blank, incarnation: DiskIncarnation(9), snapshot: nil, base: .origin, slots: []),
      store: Store(), seed: 1, at: replicas.now)
    replicas.isolate(1)
    replicas.advance(.seconds(10))
    #expect(replicas[1].replica.core.term == .zero)
    #expect(!replicas[1].events.contains { if case .campaigning = $0 { true } else { false } })
    let tag = replicas.call(1, .put("a", "1"), timeout: 100)
    replicas.advance(.milliseconds(200))
    #expect(replicas.error(1, tag)?.outcome == .notApplied)
  }

  @Test("a new leader's first heartbeat does not tell a node whether it has caught up")
  func firstHeartbeat() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.advance(.milliseconds(100))
    #expect(replicas[followers[0]].replica.hasAppliedInTerm)
    let envelope = Envelope(
      from: NodeID(UInt64(followers[1])), to: NodeID(UInt64(followers[0])),
      term: replicas[leader].replica.core.term.next,
      message: .heartbeat(Heartbeat(round: 1, commit: .zero)))
    replicas.stepOnce(followers[0], [.frame(.raft(envelope), from: envelope.from)])
    #expect(replicas[followers[0]].replica.lag == 0)
    #expect(!replicas[followers[0]].replica.hasAppliedInTerm)
  }

  @Test("a new leader records a disk incarnation that it saw as a follower")
  func incarnationSeenAsFollower() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let (next, renewed) = (followers[0], NodeID(UInt64(followers[1])))
    replicas.stepOnce(next, [.peerDisk(renewed, DiskIncarnation(77))])
    _ = replicas.call(leader, .transferLeadership(to: NodeID(UInt64(next))))
    replicas.advance(.milliseconds(500))
    let member = replicas[next].replica.core.membership?.members[renewed]
    #expect(member?.incarnation == DiskIncarnation(77))
  }
}
