import BinaryCodec
import Glibc
import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes
import TestTraits
import Testing

@Suite("The connections that a guard keeps", .serialized, .realTime, .timeLimit(.minutes(1)))
struct GuardedSocketTests {
  @Test("a release notice written by the guard arrives after its node has stopped")
  func releaseNotice() async throws {
    try await withCluster(2) { nodes, _ in
      try await nodes[0].waitForHub { $0.guardedSockets.count == 1 }
      // Duplicate the socket, as passing it to the guard would. Do so on the event loop, which
      // could otherwise close it concurrently.
      let guardSocket = try await nodes[0].withHub { hub, _ in dup(hub.guardedSockets.first ?? -1) }
      #expect(guardSocket >= 0)
      try await nodes[0].close()
      try await nodes[1].waitForEvents { !$0.losses.isEmpty }
      var writer = ByteWriter()
      PeerFrame.addressReleased(Term(7)).write(to: &writer)
      let bytes = writer.bytes
      #expect(write(guardSocket, bytes, bytes.count) == bytes.count)
      Glibc.close(guardSocket)
      try await nodes[1].waitForEvents {
        $0.received.contains { $0.frame == .addressReleased(Term(7)) }
      }
      #expect(try await nodes[1].withHub { $1.received.map(\.peer) } == [NodeID(1)])
    }
  }
}
