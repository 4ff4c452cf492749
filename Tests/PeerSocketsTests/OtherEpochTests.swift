import PeerProtocol
import PeerSockets
import RaftTypes
import TestTraits
import Testing

@Suite("Handshakes with another recovery epoch", .serialized, .realTime, .timeLimit(.minutes(1)))
struct OtherEpochTests {
  private let later = ClusterID(7, epoch: 2).with(epochID: 5)

  /// What node 1 and the node at node 2's address each report first when node 1 dials.
  private func meet(
    _ own: TestSecurity?, _ other: TestSecurity?
  ) async throws -> (dialer: EpochSighting, acceptor: EpochSighting) {
    let old = try await Node(1, security: own)
    let new = try await Node(2, cluster: later, security: other)
    try await old.setPeers(members([1: try await old.listen(), 2: try await new.listen()]))
    for node in [old, new] { try await node.until { !$0.sightings.isEmpty } }
    let found = (try await old.on { $1.sightings[0] }, try await new.on { $1.sightings[0] })
    for node in [old, new] { try await node.close() }
    return found
  }

  @Test("without TLS the address identifies the member; the acceptor sees an incoming connection")
  func plain() async throws {
    let (dialer, acceptor) = try await meet(nil, nil)
    #expect(dialer.cluster == later && dialer.node == NodeID(2) && dialer.source == .member)
    #expect(acceptor.cluster == Node.cluster && acceptor.source == .incoming)
  }

  @Test("with TLS only the member's own certificate does")
  func certificate() async throws {
    #expect(try await meet(TestSecurity(1), TestSecurity(2)).dialer.source == .member)
    #expect(try await meet(TestSecurity(1), TestSecurity(3)).dialer.source == .unverifiedMember)
    let fallback = try await meet(TestSecurity(1, allowsPlain: true), nil)
    #expect(fallback.dialer.source == .unverifiedMember)
  }
}
