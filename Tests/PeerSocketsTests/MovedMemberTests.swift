import Determinism
import PeerProtocol
import RaftTypes
import TestTraits
import Testing

@testable import PeerSockets

@Suite(
  "Members whose machines are cloned, or move", .serialized, .realTime, .timeLimit(.minutes(1)))
struct MovedMemberTests {
  /// Nodes 1 and 2, connected.
  private func pair() async throws -> (Node, Node, SortedMap<NodeID, Member>) {
    let (one, two) = (try await Node(1), try await Node(2))
    let known = members([1: try await one.listen(), 2: try await two.listen()])
    for node in [one, two] { try await node.setPeers(known) }
    try await one.until { $0.connected == [NodeID(2)] }
    try await two.until { $0.connected == [NodeID(1)] }
    return (one, two, known)
  }

  @Test("a clone is refused by name, the original hears of it, and nobody's connection is cut")
  func clone() async throws {
    let (one, two, known) = try await pair()
    let clone = try await Node(2)
    _ = try await clone.listen()
    try await clone.setPeers(known)
    let refusal = Handshake.Refusal.duplicateNode(NodeID(2))
    try await clone.until { $0.failures.contains { $0.failure == .refused(refusal) } }
    #expect(refusal.description.contains("cloned machine"))
    try await one.until { $0.copies.contains(NodeID(2)) }
    try await two.until { $0.copies.contains(NodeID(2)) }
    for node in [one, two] { #expect(try await node.on { $1.losses.isEmpty }) }
    #expect(try await clone.on { $1.connected.isEmpty })
    for node in [one, two, clone] { try await node.close() }
  }

  @Test("who is doubted without a reason finds itself, and is heard of no more")
  func doubted() async throws {
    let (one, two, _) = try await pair()
    try await two.on { hub, _ in hub.wasDoubted() }
    try await two.until { $0.copies == [NodeID(2)] }
    // Its own door refuses it, and it takes that for no answer.
    for _ in 0..<2000 where try await two.on({ hub, _ in hub.isDoubted }) {
      try await Task.sleep(for: .milliseconds(5))
    }
    #expect(try await two.on { hub, recorder in !hub.isDoubted && recorder.failures.isEmpty })
    for node in [one, two] { try await node.close() }
  }

  @Test("a clone that was there first goes when the member itself is reached")
  func cloneFirst() async throws {
    let (one, two) = (try await Node(1), try await Node(2))
    let door = try await two.listen()
    let port = try await one.listen()
    // The member's address is wrong at first: nobody answers there.
    try await one.setPeers(members([1: port, 2: 1]))
    let clone = try await Node(2)
    try await clone.setPeers(members([1: port, 2: door]))
    try await clone.until { $0.connected == [NodeID(1)] }
    try await one.on { hub, _ in
      hub.setPeers(members([1: port, 2: door]), configuration: LogIndex(2))
    }
    try await two.on { hub, _ in
      hub.setPeers(members([1: port, 2: door]), configuration: LogIndex(2))
    }
    try await clone.until { recorder in
      recorder.failures.contains { $0.failure == .refused(.duplicateNode(NodeID(2))) }
    }
    try await two.until { $0.connected == [NodeID(1)] }
    for node in [one, two, clone] { try await node.close() }
  }

  @Test("an address that changes cuts nothing, and a wrong one costs nothing while the old answers")
  func wrongAddress() async throws {
    let (one, two, known) = try await pair()
    let mistyped = members([1: try #require(place(of: 1, in: known)), 2: 1])
    try await one.on { hub, _ in hub.setPeers(mistyped, configuration: LogIndex(2)) }
    #expect(try await one.on { hub, _ in hub.isConnected(to: NodeID(2)) })
    // Also when the connection breaks: the member is looked for where it was, too.
    let door = try #require(place(of: 2, in: known))
    try await two.close()
    try await one.until { !$0.losses.isEmpty }
    let again = try await Node(2)
    _ = try await again.listen(door)
    try await again.setPeers(known)
    try await one.wait { $0.isConnected(to: NodeID(2)) }
    for node in [one, again] { try await node.close() }
  }

  @Test("a member that moved is found at its new address")
  func moved() async throws {
    let (one, two, known) = try await pair()
    try await two.close()
    try await one.until { !$0.losses.isEmpty }
    let elsewhere = try await Node(2)
    let door = try await elsewhere.listen()
    let port = try #require(place(of: 1, in: known))
    try await one.on { hub, _ in
      hub.setPeers(members([1: port, 2: door]), configuration: LogIndex(2))
    }
    try await one.wait { $0.isConnected(to: NodeID(2)) }
    for node in [one, elsewhere] { try await node.close() }
  }

  @Test("who is told where the members are looks there until a newer membership speaks")
  func told() async throws {
    let (one, two) = (try await Node(1), try await Node(2))
    let (port, door) = (try await one.listen(), try await two.listen())
    try await one.on { hub, _ in
      hub.moved[NodeID(2)] = "127.0.0.1:\(door)"
      hub.setPeers(members([1: port, 2: 1]), configuration: LogIndex(1))
    }
    try await one.wait { $0.isConnected(to: NodeID(2)) }
    try await one.on { hub, _ in
      hub.setPeers(members([1: port, 2: door]), configuration: LogIndex(2))
      #expect(hub.moved.isEmpty)
      #expect(hub.isConnected(to: NodeID(2)))
    }
    for node in [one, two] { try await node.close() }
  }

  private func place(of node: UInt64, in known: SortedMap<NodeID, Member>) -> Int? {
    known[NodeID(node)].flatMap { PeerAddress($0.peerAddress)?.port }
  }
}
