import BinaryCodec
import Certificates
import Determinism
import Foundation
import Glibc
import NIOCore
import PeerProtocol
import RaftTypes
import Synchronization
import TestTraits
import Testing

@testable import PeerSockets

@Suite("Encrypted connections between members", .serialized, .realTime, .timeLimit(.minutes(1)))
struct PeerTLSTests {
  @Test("frames are delivered over TLS, and plaintext peers are rejected")
  func frames() async throws {
    try await withCluster(2, security: TestPeerTLS.perNode) { nodes, ports in
      try await nodes[0].withHub { hub, _ in
        hub.send(heartbeat(9, from: NodeID(1), to: NodeID(2)), to: NodeID(2))
        hub.flush()
      }
      try await nodes[1].waitForEvents { !$0.received.isEmpty }
      let plain = try await RawPeer(to: try #require(ports[2]))
      try await plain.sendHello(as: 1, to: 2)
      #expect(try await plain.responseAfterClose() == nil)
    }
  }

  @Test("node 2's certificate cannot be used as node 3, as dialer or acceptor")
  func impostor() async throws {
    let victim = try await TestPeerNode(1, security: TestPeerTLS(1))
    let impersonator = try await TestPeerNode(3, security: TestPeerTLS(2))
    let ports = [1: try await victim.listen(), 3: try await impersonator.listen()]
    let all = members([1: ports[1] ?? 0, 3: ports[3] ?? 0])
    try await victim.setPeers(all)
    try await impersonator.setPeers(all)
    try await victim.waitForEvents { recorder in
      recorder.failures.contains { "\($0)".contains("certificate of node 2") }
    }
    try await impersonator.waitForEvents { !$0.failures.isEmpty }
    #expect(try await victim.withHub { $1.connected.isEmpty })
    #expect(try await impersonator.withHub { $1.connected.isEmpty })
    try await victim.close()
    try await impersonator.close()
  }

  @Test("a removed member's certificate is rejected, whatever membership it claims")
  func removed() async throws {
    let member = try await TestPeerNode(1, security: TestPeerTLS(1))
    let port = try await member.listen()
    try await member.withHub { hub, _ in
      hub.setPeers(members([1: port]), configuration: LogIndex(50))
    }
    for (since, isAccepted) in [(49, false), (50, true)] as [(UInt64, Bool)] {
      let other = try await TestPeerNode(2, security: TestPeerTLS(2, since: since))
      let own = try await other.listen()
      try await other.withHub { hub, _ in
        hub.setPeers(members([1: port, 2: own]), configuration: LogIndex(99))
      }
      try await other.waitForEvents { isAccepted ? !$0.connected.isEmpty : !$0.failures.isEmpty }
      if !isAccepted {
        #expect(
          try await other.withHub { $1.failures.contains { "\($0)".contains("not a member") } })
      }
      try await other.close()
    }
    try await member.close()
  }

  @Test("nodes with and without TLS connect during a migration")
  func migration() async throws {
    try await withCluster(3, security: TestPeerTLS.midMigration) { nodes, _ in
      for (from, to) in [(0, 1), (1, 0), (1, 2)] {
        let (sender, receiver) = (nodes[from].id, nodes[to].id)
        try await nodes[from].withHub { hub, _ in
          hub.send(heartbeat(7, from: sender, to: receiver), to: receiver)
          hub.flush()
        }
        try await nodes[to].waitForEvents { $0.received.contains { $0.peer == sender } }
      }
    }
  }

  /// The steps of a rotation from the test CA to a new one.
  private func rotation() throws -> [CARotationStep] {
    let (old, new) = (try TestPeerTLS.ca.get(), try CertificateAuthority(at: Date()))
    let both = [CACertificate(new), CACertificate(old)]
    return [
      try CARotationStep(trusting: both, by: old),
      try CARotationStep(trusting: both, signingWith: new, by: old),
      try CARotationStep(trusting: [both[0]], by: new),
    ]
  }

  @Test("a CA rotation replaces the connections, and loses no frame")
  func rotatedCA() async throws {
    let tls = [try TestPeerTLS(1), try TestPeerTLS(2)]
    let security: (UInt64) -> TestPeerTLS? = { tls[Int($0) - 1] }
    try await withCluster(2, security: security) { nodes, _ in
      for node in nodes { try await node.waitForHub { $0.guardedSockets.count == 1 } }
      for step in try rotation().dropLast() { for node in tls { try node.apply(step) } }
      try await nodes[1].withHub { hub, _ in hub.replaceOutdatedLinks() }
      var (sent, isOutdated): (UInt64, Bool) = (0, true)
      while isOutdated {
        sent += 1
        isOutdated = try await nodes[0].withHub { [sent] hub, _ in
          hub.replaceOutdatedLinks()
          #expect(hub.send(heartbeat(sent, from: NodeID(1), to: NodeID(2)), to: NodeID(2)))
          hub.flush()
          return hub.links.values.contains { $0.isOutdated }
        }
      }
      #expect(sent > 1)
      try await nodes[1].waitForEvents { [sent] in $0.received.count == Int(sent) }
      for node in nodes { #expect(try await node.withHub { $1.failures.isEmpty }) }
    }
  }

  @Test("a peer is disconnected once its CA is no longer trusted")
  func removedCA() async throws {
    let tls = [try TestPeerTLS(1), try TestPeerTLS(2)]
    let security: (UInt64) -> TestPeerTLS? = { tls[Int($0) - 1] }
    try await withCluster(2, security: security) { nodes, _ in
      for step in try rotation() { try tls[0].apply(step) }
      for (node, peer) in zip(nodes, [NodeID(2), NodeID(1)]) {
        try await node.waitForHub { !$0.isConnected(to: peer) }
      }
    }
  }

  @Test(
    "a release notice on a TLS connection needs a valid signature",
    arguments: [true, false])
  func releaseNotice(isGenuine: Bool) async throws {
    try await withCluster(2, security: TestPeerTLS.perNode) { nodes, _ in
      try await nodes[0].waitForHub { $0.guardedSockets.count == 1 }
      let (guardSocket, notice) = try await nodes[0].withHub { hub, _ in
        (dup(hub.guardedSockets.first ?? -1), hub.encodeReleaseNotice(.addressReleased(Term(7))))
      }
      #expect(notice.count <= 256, "what a guard takes")
      var bytes = notice
      if !isGenuine {
        // Forge a notice for another term with the genuine notice's signature.
        let frame = PeerFrame.addressReleased(Term(8))
        var decoder = FrameDecoder(limit: 1024)
        decoder.feed(notice[...])
        let first = try SignedAddressReleaseNotice(try #require(try decoder.next()))
        var writer = ByteWriter()
        SignedAddressReleaseNotice(frame, signature: first.signature).write(to: &writer)
        bytes = writer.bytes
      }
      #expect(write(guardSocket, bytes, bytes.count) == bytes.count)
      if isGenuine {
        try await nodes[1].waitForEvents {
          $0.received.contains { $0.frame == .addressReleased(Term(7)) }
        }
      } else {
        // The receiver closes the connection, and the node reconnects.
        try await nodes[0].waitForHub { $0.guardedSockets.isEmpty }
        #expect(try await nodes[1].withHub { $1.received.isEmpty })
      }
      Glibc.close(guardSocket)
    }
  }

  @Test("stalled handshakes of another host make room for a member's, which go first")
  func otherHosts() async throws {
    let security = try TestPeerTLS(1)
    let node = try await TestPeerNode(1, security: security)
    let port = try await node.listen()
    try await node.setPeers(members([1: port, 2: 1]))
    let slowMember = try await RawPeer(to: port)
    var others: [RawPeer] = []
    for index in 0..<64 {
      others.append(try await RawPeer(to: port, from: "127.0.0.2"))
      try await others[index].send([22, 3, 1])
      while security.accepted.withLock({ $0.count }) <= index { await Task.yield() }
    }
    try await others[0].closeFuture.get()
    let member = try await TestPeerNode(2, security: TestPeerTLS(2))
    try await member.setPeers(members([1: port, 2: 1]))
    try await member.waitForEvents { $0.connected == [NodeID(1)] }
    let accepted = security.accepted.withLock { $0 }
    #expect(slowMember.channel.isActive && accepted.firstIndex(of: true) == 64)
    try await member.close()
    try await node.close()
  }
}
