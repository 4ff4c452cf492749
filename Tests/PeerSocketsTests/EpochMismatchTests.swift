import PeerProtocol
import PeerSockets
import RaftTypes
import TestTraits
import Testing

@Suite("Handshakes with another recovery epoch", .serialized, .realTime, .timeLimit(.minutes(1)))
struct EpochMismatchTests {
  private let later = ClusterID(7, epoch: 2).with(epochID: 5)

  /// Has node 1 dial a node in a later epoch, and returns each side's first mismatch report.
  private func handshake(
    _ own: TestPeerTLS?, _ other: TestPeerTLS?
  ) async throws -> (dialer: RecoveryEpochMismatch, acceptor: RecoveryEpochMismatch) {
    let old = try await TestPeerNode(1, security: own)
    let new = try await TestPeerNode(2, cluster: later, security: other)
    try await old.setPeers(members([1: try await old.listen(), 2: try await new.listen()]))
    for node in [old, new] { try await node.waitForEvents { !$0.epochMismatches.isEmpty } }
    let found = (
      try await old.withHub { $1.epochMismatches[0] },
      try await new.withHub { $1.epochMismatches[0] }
    )
    for node in [old, new] { try await node.close() }
    return found
  }

  @Test("without TLS the address identifies the member; the acceptor sees an incoming connection")
  func plain() async throws {
    let (dialer, acceptor) = try await handshake(nil, nil)
    #expect(dialer.cluster == later && dialer.node == NodeID(2) && dialer.source == .member)
    #expect(acceptor.cluster == TestPeerNode.cluster && acceptor.source == .incoming)
  }

  @Test("with TLS only the member's own certificate identifies it")
  func certificate() async throws {
    #expect(try await handshake(TestPeerTLS(1), TestPeerTLS(2)).dialer.source == .member)
    #expect(try await handshake(TestPeerTLS(1), TestPeerTLS(3)).dialer.source == .unverifiedMember)
    let fallback = try await handshake(TestPeerTLS(1, allowsPlain: true), nil)
    #expect(fallback.dialer.source == .unverifiedMember)
  }
}
