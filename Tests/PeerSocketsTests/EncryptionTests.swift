import BinaryCodec
import Determinism
import Glibc
import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes
import TestTraits
import Testing

@Suite("Encrypted connections between members", .serialized, .realTime, .timeLimit(.minutes(1)))
struct EncryptionTests {
  @Test("frames pass, and who does not encrypt is not heard")
  func frames() async throws {
    try await withCluster(2, security: TestSecurity.own) { nodes, ports in
      try await nodes[0].on { hub, _ in
        hub.send(heartbeat(9, from: NodeID(1), to: NodeID(2)), to: NodeID(2))
        hub.flush()
      }
      try await nodes[1].until { !$0.received.isEmpty }
      let plain = try await RawPeer(to: try #require(ports[2]))
      try await plain.greet(as: 1, to: 2)
      #expect(try await plain.answerAfterEnd() == nil)
    }
  }

  @Test("a certificate of node 2 cannot speak as node 3, neither asking nor answering")
  func impostor() async throws {
    let victim = try await Node(1, security: TestSecurity(1))
    let thief = try await Node(3, security: TestSecurity(2))
    let ports = [1: try await victim.listen(), 3: try await thief.listen()]
    let all = members([1: ports[1] ?? 0, 3: ports[3] ?? 0])
    try await victim.setPeers(all)
    try await thief.setPeers(all)
    try await victim.until { recorder in
      recorder.failures.contains { "\($0)".contains("certificate of node 2") }
    }
    try await thief.until { !$0.failures.isEmpty }
    #expect(try await victim.on { $1.connected.isEmpty })
    #expect(try await thief.on { $1.connected.isEmpty })
    try await victim.close()
    try await thief.close()
  }

  @Test("a removed member's certificate is worth nothing, whatever membership it speaks of")
  func removed() async throws {
    let member = try await Node(1, security: TestSecurity(1))
    let port = try await member.listen()
    try await member.on { hub, _ in
      hub.setPeers(members([1: port]), configuration: LogIndex(50))
    }
    for (since, isHeard) in [(49, false), (50, true)] as [(UInt64, Bool)] {
      let other = try await Node(2, security: TestSecurity(2, since: since))
      let own = try await other.listen()
      try await other.on { hub, _ in
        hub.setPeers(members([1: port, 2: own]), configuration: LogIndex(99))
      }
      try await other.until { isHeard ? !$0.connected.isEmpty : !$0.failures.isEmpty }
      if !isHeard {
        #expect(
          try await other.on { $1.failures.contains { "\($0)".contains("not a member") } })
      }
      try await other.close()
    }
    try await member.close()
  }

  @Test("while a cluster changes over, nodes with and without TLS find each other")
  func changingOver() async throws {
    try await withCluster(3, security: TestSecurity.halfway) { nodes, _ in
      for (from, to) in [(0, 1), (1, 0), (1, 2)] {
        let (sender, receiver) = (nodes[from].id, nodes[to].id)
        try await nodes[from].on { hub, _ in
          hub.send(heartbeat(7, from: sender, to: receiver), to: receiver)
          hub.flush()
        }
        try await nodes[to].until { $0.received.contains { $0.peer == sender } }
      }
    }
  }

  @Test(
    "a dead node's guard is heard on its encrypted connection, and nobody else there",
    arguments: [true, false])
  func lastWord(isGenuine: Bool) async throws {
    try await withCluster(2, security: TestSecurity.own) { nodes, _ in
      try await nodes[0].wait { $0.guardedSockets.count == 1 }
      let (copy, word) = try await nodes[0].on { hub, _ in
        (dup(hub.guardedSockets.first ?? -1), hub.lastWord(.addressReleased(Term(7))))
      }
      #expect(word.count <= 256, "what a guard takes")
      var bytes = word
      if !isGenuine {
        // The same in another term, under the signature of the first.
        let frame = PeerFrame.addressReleased(Term(8))
        var decoder = FrameDecoder(limit: 1024)
        decoder.feed(word[...])
        let first = try LastWord(try #require(try decoder.next()))
        var writer = ByteWriter()
        LastWord(frame, signature: first.signature).write(to: &writer)
        bytes = writer.bytes
      }
      #expect(write(copy, bytes, bytes.count) == bytes.count)
      if isGenuine {
        try await nodes[1].until {
          $0.received.contains { $0.frame == .addressReleased(Term(7)) }
        }
      } else {
        // The receiver hangs up, and the node dials again.
        try await nodes[0].wait { $0.guardedSockets.isEmpty }
        #expect(try await nodes[1].on { $1.received.isEmpty })
      }
      Glibc.close(copy)
    }
  }
}
