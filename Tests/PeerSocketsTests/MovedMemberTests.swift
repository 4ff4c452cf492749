import Determinism
import PeerProtocol
import RaftTypes
import TestTraits
import Testing

@testable import PeerSockets

@Suite(
  "Members whose machines are cloned, or move", .serialized, .realTime, .timeLimit(.minutes(1)))
struct MovedMemberTests {
  /// Starts nodes 1 and 2 and waits until they are connected.
  private func connectedPair() async throws -> (
    TestPeerNode, TestPeerNode, SortedMap<NodeID, Member>
  ) {
    let (one, two) = (try await TestPeerNode(1), try await TestPeerNode(2))
    let known = members([1: try await one.listen(), 2: try await two.listen()])
    for node in [one, two] { try await node.setPeers(known) }
    try await one.waitForEvents { $0.connected == [NodeID(2)] }
    try await two.waitForEvents { $0.connected == [NodeID(1)] }
    return (one, two, known)
  }

  @Test("a clone is rejected, the original is notified, and no connection is closed")
  func clone() async throws {
    let (one, two, known) = try await connectedPair()
    let clone = try await TestPeerNode(2)
    _ = try await clone.listen()
    try await clone.setPeers(known)
    let rejection = Handshake.Rejection.duplicateNode(NodeID(2))
    try await clone.waitForEvents { $0.failures.contains { $0.failure == .refused(rejection) } }
    #expect(rejection.description.contains("cloned machine"))
    try await one.waitForEvents { $0.duplicates.contains(NodeID(2)) }
    try await two.waitForEvents { $0.duplicates.contains(NodeID(2)) }
    for node in [one, two] { #expect(try await node.withHub { $1.losses.isEmpty }) }
    #expect(try await clone.withHub { $1.connected.isEmpty })
    for node in [one, two, clone] { try await node.close() }
  }

  @Test("a node wrongly suspected as a clone clears itself by dialing its own address")
  func falseCloneSuspicion() async throws {
    let (one, two, _) = try await connectedPair()
    try await two.withHub { hub, _ in hub.handleDuplicateRejection() }
    try await two.waitForEvents { $0.duplicates == [NodeID(2)] }
    // The node's own listener rejects the check, which must not be reported as a failure.
    for _ in 0..<2000 where try await two.withHub({ hub, _ in hub.isSuspectedDuplicate }) {
      try await Task.sleep(for: .milliseconds(5))
    }
    #expect(
      try await two.withHub { hub, recorder in
        !hub.isSuspectedDuplicate && recorder.failures.isEmpty
      })
    for node in [one, two] { try await node.close() }
  }

  @Test("a clone that connected first is dropped once the real member is reached")
  func cloneFirst() async throws {
    let (one, two) = (try await TestPeerNode(1), try await TestPeerNode(2))
    let peerPort = try await two.listen()
    let port = try await one.listen()
    // The member's address is initially wrong: nothing listens on that port.
    try await one.setPeers(members([1: port, 2: 1]))
    let clone = try await TestPeerNode(2)
    try await clone.setPeers(members([1: port, 2: peerPort]))
    try await clone.waitForEvents { $0.connected == [NodeID(1)] }
    try await one.withHub { hub, _ in
      hub.setPeers(members([1: port, 2: peerPort]), configuration: LogIndex(2))
    }
    try await two.withHub { hub, _ in
      hub.setPeers(members([1: port, 2: peerPort]), configuration: LogIndex(2))
    }
    try await clone.waitForEvents { recorder in
      recorder.failures.contains { $0.failure == .refused(.duplicateNode(NodeID(2))) }
    }
    try await two.waitForEvents { $0.connected == [NodeID(1)] }
    for node in [one, two, clone] { try await node.close() }
  }

  @Test("a wrong new address is harmless while the old one still works")
  func wrongAddress() async throws {
    let (one, two, known) = try await connectedPair()
    let mistyped = members([1: try #require(listenPort(of: 1, in: known)), 2: 1])
    try await one.withHub { hub, _ in hub.setPeers(mistyped, configuration: LogIndex(2)) }
    #expect(try await one.withHub { hub, _ in hub.isConnected(to: NodeID(2)) })
    // After a disconnect, the member's previous address is dialed too.
    let peerPort = try #require(listenPort(of: 2, in: known))
    try await two.close()
    try await one.waitForEvents { !$0.losses.isEmpty }
    let restarted = try await TestPeerNode(2)
    _ = try await restarted.listen(peerPort)
    try await restarted.setPeers(known)
    try await one.waitForHub { $0.isConnected(to: NodeID(2)) }
    for node in [one, restarted] { try await node.close() }
  }

  @Test("a member that moved is found at its new address")
  func moved() async throws {
    let (one, two, known) = try await connectedPair()
    try await two.close()
    try await one.waitForEvents { !$0.losses.isEmpty }
    let movedNode = try await TestPeerNode(2)
    let peerPort = try await movedNode.listen()
    let port = try #require(listenPort(of: 1, in: known))
    try await one.withHub { hub, _ in
      hub.setPeers(members([1: port, 2: peerPort]), configuration: LogIndex(2))
    }
    try await one.waitForHub { $0.isConnected(to: NodeID(2)) }
    for node in [one, movedNode] { try await node.close() }
  }

  @Test("an address override applies until a newer membership arrives")
  func addressOverride() async throws {
    let (one, two) = (try await TestPeerNode(1), try await TestPeerNode(2))
    let (port, peerPort) = (try await one.listen(), try await two.listen())
    try await one.withHub { hub, _ in
      hub.addressOverrides[NodeID(2)] = "127.0.0.1:\(peerPort)"
      hub.setPeers(members([1: port, 2: 1]), configuration: LogIndex(1))
    }
    try await one.waitForHub { $0.isConnected(to: NodeID(2)) }
    try await one.withHub { hub, _ in
      hub.setPeers(members([1: port, 2: peerPort]), configuration: LogIndex(2))
      #expect(hub.addressOverrides.isEmpty)
      #expect(hub.isConnected(to: NodeID(2)))
    }
    for node in [one, two] { try await node.close() }
  }

  private func listenPort(of node: UInt64, in known: SortedMap<NodeID, Member>) -> Int? {
    known[NodeID(node)].flatMap { PeerAddress($0.peerAddress)?.port }
  }
}
