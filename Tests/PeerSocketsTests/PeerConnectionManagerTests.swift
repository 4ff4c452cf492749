import Determinism
import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes
import TestTraits
import Testing

@Suite("Peer connections", .serialized, .realTime, .timeLimit(.minutes(1)))
struct PeerConnectionManagerTests {
  @Test("ten thousand frames each way arrive in order", arguments: [2, 3])
  func inOrder(count: UInt64) async throws {
    try await withCluster(count) { nodes, _ in
      let ids = nodes.map(\.id)
      for node in nodes {
        try await node.withHub { hub, _ in
          for round in 0..<10_000 as Range<UInt64> {
            for id in ids where id != node.id {
              #expect(hub.send(heartbeat(round, from: node.id, to: id), to: id))
            }
            if round % 100 == 99 { hub.flush() }
          }
        }
      }
      let expected = 10_000 * (ids.count - 1)
      for node in nodes {
        try await node.waitForEvents { $0.received.count == expected }
        for id in ids where id != node.id {
          #expect(try await node.withHub { $1.rounds(from: id) } == Array(0..<10_000))
        }
      }
    }
  }

  @Test("a peer that was closed is reached again when it returns on its address")
  func reconnect() async throws {
    try await withCluster(2) { nodes, ports in
      try await nodes[1].close()
      try await nodes[0].waitForEvents { !$0.losses.isEmpty }
      try await nodes[0].withHub { _, recorder in recorder.connected = [] }
      let restarted = try await TestPeerNode(2)
      _ = try await restarted.listen(try #require(ports[2]))
      try await restarted.setPeers(members(ports))
      try await nodes[0].waitForEvents { $0.connected == [NodeID(2)] }
      try await restarted.waitForEvents { $0.connected == [NodeID(1)] }
      try await nodes[0].withHub { hub, _ in
        hub.send(heartbeat(5, from: NodeID(1), to: NodeID(2)), to: NodeID(2))
        hub.flush()
      }
      try await restarted.waitForEvents { $0.rounds(from: NodeID(1)) == [5] }
      try await restarted.close()
    }
  }

  @Test("a peer's exit is reported as a reset on both connections")
  func reset() async throws {
    try await withCluster(2) { nodes, _ in
      try await nodes[1].close()
      try await nodes[0].waitForEvents { $0.losses.count == 2 }
      let losses = try await nodes[0].withHub { $1.losses.map(\.loss) }
      #expect(losses.allSatisfy { $0.reset })
      #expect(Set(losses.map(\.direction)) == [.incoming, .outgoing])
    }
  }
}
