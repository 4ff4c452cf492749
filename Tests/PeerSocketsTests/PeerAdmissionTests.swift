import Determinism
import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes
import TestTraits
import Testing

@Suite("Peer admission", .serialized, .realTime, .timeLimit(.minutes(1)))
struct PeerAdmissionTests {
  /// Starts only node 1 of a two-member cluster. Returns the node and its port.
  private func listener(timing: PeerTimeouts = .generous) async throws -> (TestPeerNode, Int) {
    let node = try await TestPeerNode(1, timing: timing)
    let port = try await node.listen()
    try await node.setPeers(members([1: port, 2: 1]))
    return (node, port)
  }

  @Test("a node of another cluster is refused, and says why")
  func otherCluster() async throws {
    let nonMember = try await TestPeerNode(2, cluster: ClusterID(8, epoch: 1))
    let (node, port) = try await listener()
    try await nonMember.setPeers(members([1: port, 2: 1]))
    try await nonMember.waitForEvents { !$0.failures.isEmpty }
    let failure = try await nonMember.withHub { $1.failures[0].failure }
    #expect(failure == .refused(.otherCluster(TestPeerNode.cluster)))
    #expect(failure.description.contains("another cluster (7.1)"))
    #expect(try await nonMember.withHub { hub, _ in hub.isConnected(to: NodeID(1)) } == false)
    try await nonMember.close()
    try await node.close()
  }

  @Test("a dialer that reaches the wrong node is rejected")
  func wrongNode() async throws {
    let dialer = try await TestPeerNode(3)
    let (node, port) = try await listener()
    try await dialer.setPeers(members([2: port, 3: 1]))
    try await dialer.waitForEvents { !$0.failures.isEmpty }
    #expect(try await dialer.withHub { $1.failures[0].failure } == .refused(.wrongNode(NodeID(1))))
    try await dialer.close()
    try await node.close()
  }

  @Test("pitfall 3: a member with an unexpected disk incarnation is rejected")
  func wipedAcceptor() async throws {
    let (node, port) = try await listener()
    let dialer = try await TestPeerNode(2)
    var known = members([1: port, 2: 1])
    known[NodeID(1)] = Member(
      id: NodeID(1), incarnation: DiskIncarnation(99), peerAddress: "127.0.0.1:\(port)",
      clientAddress: "")
    try await dialer.setPeers(known)
    try await dialer.waitForEvents { !$0.failures.isEmpty }
    let failure = try await dialer.withHub { $1.failures[0].failure }
    #expect(failure == .unexpectedPeer(.replacedDisk(DiskIncarnation(99))))
    try await dialer.close()
    try await node.close()
  }

  @Test("garbage instead of a hello closes the connection without a response", arguments: [0, 1])
  func garbage(kind: Int) async throws {
    let (node, port) = try await listener()
    let raw = try await RawPeer(to: port)
    let request = Array("GET / HTTP/1.1\r\nHost: quoin\r\n\r\n".utf8)
    try await raw.send(kind == 0 ? request : [UInt8](repeating: 0, count: 4096))
    #expect(try await raw.responseAfterClose() == nil)
    try await node.close()
  }

  @Test("garbage after the handshake closes the connection and is reported")
  func garbageLater() async throws {
    let (node, port) = try await listener()
    let raw = try await RawPeer(to: port)
    try await raw.sendHello(as: 2, to: 1)
    try await raw.send([UInt8](repeating: 7, count: 64))
    guard case .welcome = try await raw.responseAfterClose() else {
      Issue.record("no welcome")
      return
    }
    try await node.waitForEvents { $0.losses.count == 1 }
    let loss = try await node.withHub { $1.losses[0].loss }
    #expect(loss == PeerDisconnect(direction: .incoming, reset: false, unsent: []))
    try await node.close()
  }

  @Test("an envelope with the wrong sender or recipient closes the connection")
  func misdirected() async throws {
    let (node, port) = try await listener()
    for (from, to) in [(UInt64(3), UInt64(1)), (2, 3)] {
      let raw = try await RawPeer(to: port)
      try await raw.sendHello(as: 2, to: 1)
      try await raw.send(encoded(heartbeat(1, from: NodeID(from), to: NodeID(to))))
      try await raw.closeFuture.get()
    }
    #expect(try await node.withHub { $1.received.isEmpty })
    try await node.close()
  }

  @Test("a silent connection is closed at the handshake timeout")
  func handshakeTimeout() async throws {
    var timing = PeerTimeouts()
    timing.handshake = .milliseconds(20)
    let (node, port) = try await listener(timing: timing)
    let raw = try await RawPeer(to: port)
    #expect(try await raw.responseAfterClose() == nil)
    try await node.close()
  }

  @Test("pending handshakes are limited, and silent connections do not keep a member out")
  func handshakeLimit() async throws {
    let (node, port) = try await listener()
    var pending: [RawPeer] = []
    for _ in 0..<64 { pending.append(try await RawPeer(to: port)) }
    let member = try await TestPeerNode(2)
    try await member.setPeers(members([1: port, 2: 1]))
    try await member.waitForEvents { $0.connected == [NodeID(1)] }
    #expect(try await pending[0].responseAfterClose() == nil)
    try await member.close()
    try await node.close()
  }

  @Test("a newer connection of the same member replaces the older one, without a loss")
  func replaced() async throws {
    let (node, port) = try await listener()
    let older = try await RawPeer(to: port)
    try await older.sendHello(as: 2, to: 1)
    try await older.send(encoded(heartbeat(1, from: NodeID(2), to: NodeID(1))))
    try await node.waitForEvents { $0.rounds(from: NodeID(2)) == [1] }
    let newer = try await RawPeer(to: port)
    try await newer.sendHello(as: 2, to: 1)
    try await older.closeFuture.get()
    try await newer.send(encoded(heartbeat(2, from: NodeID(2), to: NodeID(1))))
    try await node.waitForEvents { $0.rounds(from: NodeID(2)) == [1, 2] }
    #expect(try await node.withHub { $1.losses.isEmpty })
    try await node.close()
  }

  @Test("a member on a new disk loses its connection when the membership says so")
  func diskReplacedLater() async throws {
    let (node, port) = try await listener()
    let raw = try await RawPeer(to: port)
    try await raw.sendHello(as: 2, to: 1)
    try await raw.send(encoded(heartbeat(1, from: NodeID(2), to: NodeID(1))))
    try await node.waitForEvents { $0.rounds(from: NodeID(2)) == [1] }
    var known = members([1: port])
    known[NodeID(2)] = Member(
      id: NodeID(2), incarnation: DiskIncarnation(50), peerAddress: "127.0.0.1:1",
      clientAddress: "")
    try await node.setPeers(known)
    try await raw.closeFuture.get()
    try await node.close()
  }

  @Test("pitfall 3: a dialer reports its peer's disk incarnation, expected or not")
  func reportsIncarnation() async throws {
    let (node, port) = try await listener()
    for expected in [UInt64(1), 99] {
      let dialer = try await TestPeerNode(2)
      var known = members([1: port, 2: 1])
      known[NodeID(1)] = Member(
        id: NodeID(1), incarnation: DiskIncarnation(expected), peerAddress: "127.0.0.1:\(port)",
        clientAddress: "")
      try await dialer.setPeers(known)
      try await dialer.waitForEvents { !$0.connected.isEmpty || !$0.failures.isEmpty }
      let incarnations = try await dialer.withHub { _, recorder in recorder.handshakes.map(\.disk) }
      #expect(incarnations == [DiskIncarnation(1)])
      try await dialer.close()
    }
    try await node.close()
  }

  @Test("an empty node adopts a cluster on the first frame, not on a hello")
  func adoptsCluster() async throws {
    let node = try await TestPeerNode(1, cluster: nil)
    let port = try await node.listen()
    let raw = try await RawPeer(to: port)
    try await raw.sendHello(as: 2, to: 1)
    let other = try await RawPeer(to: port)
    try await other.sendHello(as: 3, to: 1)
    #expect(try await node.withHub { $1.clusters.isEmpty })
    try await other.send(encoded(heartbeat(1, from: NodeID(3), to: NodeID(1))))
    try await node.waitForEvents { $0.clusters == [TestPeerNode.cluster] }
    #expect(try await node.withHub { $1.received.isEmpty })
    try await node.close()
  }

  @Test("a peer with a newer membership is admitted provisionally")
  func provisionalPeer() async throws {
    let (node, port) = try await listener()
    let leader = try await TestPeerNode(2)
    let peerPort = try await leader.listen()
    // The listener's membership has an outdated address for node 2 and does not include node 3.
    let nonMember = try await TestPeerNode(3)
    let nonMemberPort = try await nonMember.listen()
    let newer = members([1: port, 2: peerPort, 3: nonMemberPort])
    for dialer in [leader, nonMember] {
      try await dialer.withHub { hub, _ in hub.setPeers(newer, configuration: LogIndex(2)) }
      try await node.waitForEvents { $0.connected.contains(dialer.id) }
      try await node.withHub { hub, _ in
        #expect(hub.send(heartbeat(7, from: NodeID(1), to: dialer.id), to: dialer.id))
        hub.flush()
      }
      try await dialer.waitForEvents { $0.rounds(from: NodeID(1)) == [7] }
    }
    // The listener's membership reaches the same index without node 3, which is then disconnected.
    try await node.withHub { hub, _ in
      hub.setPeers(members([1: port, 2: peerPort]), configuration: LogIndex(2))
    }
    try await nonMember.waitForEvents { recorder in
      recorder.failures.contains { $0.failure == .refused(.unknownMember(NodeID(3))) }
    }
    #expect(try await node.withHub { hub, _ in hub.isConnected(to: NodeID(2)) })
    for each in [node, leader, nonMember] { try await each.close() }
  }
}
