import BinaryCodec
import Determinism
import Logging
import NIOCore
import NIOPosix
import PeerProtocol
import PeerSockets
import RaftTypes
import Testing

/// Wraps a `PeerConnectionManager` and its event loop for use from async tests.
final class TestPeerNode: Sendable {
  let id: NodeID
  let loop: any EventLoop
  private let state: NIOLoopBoundBox<(hub: PeerConnectionManager, recorder: PeerEventRecorder)?>

  static let cluster = ClusterID(7, epoch: 1)

  init(
    _ number: UInt64, cluster: ClusterID? = TestPeerNode.cluster, timing: PeerTimeouts = .generous,
    security: TestPeerTLS? = nil
  ) async throws {
    id = NodeID(number)
    loop = MultiThreadedEventLoopGroup.singleton.next()
    state = NIOLoopBoundBox.makeEmptyBox(eventLoop: loop)
    try await loop.submit { [id, loop, state] in
      let hub = PeerConnectionManager(
        on: loop,
        as: Handshake.Identity(
          cluster: cluster, node: id, incarnation: DiskIncarnation(number),
          process: .random(in: .min ... .max)),
        timing: timing, seed: number,
        logger: Logger(label: "\(id)") { _ in SwiftLogNoOpLogHandler() })
      hub.security = security
      let recorder = PeerEventRecorder()
      hub.delegate = recorder
      state.value = (hub, recorder)
    }.get()
  }

  /// Runs `body` on the loop with the hub and its recorder.
  @discardableResult
  func withHub<Result: Sendable>(
    _ body: @escaping @Sendable (PeerConnectionManager, PeerEventRecorder) throws -> Result
  ) async throws -> Result {
    try await loop.submit { [state] in
      guard let (hub, recorder) = state.value else { throw ClosedError() }
      return try body(hub, recorder)
    }.get()
  }

  struct ClosedError: Error {}

  /// Waits until the recorded events satisfy `condition`, which is rechecked after each hub event.
  func waitForEvents(_ condition: @escaping @Sendable (PeerEventRecorder) -> Bool) async throws {
    try await loop.flatSubmit { [state, loop] in
      state.value?.recorder.wait(on: loop, until: condition)
        ?? loop.makeFailedFuture(ClosedError())
    }.get()
  }

  /// Waits until the hub satisfies `condition`, which is rechecked after each hub event.
  func waitForHub(_ condition: @escaping @Sendable (PeerConnectionManager) -> Bool) async throws {
    try await loop.flatSubmit { [state, loop] () -> EventLoopFuture<Void> in
      guard let (hub, recorder) = state.value else { return loop.makeFailedFuture(ClosedError()) }
      return recorder.wait(on: loop) { _ in condition(hub) }
    }.get()
  }

  /// Binds `port` of 127.0.0.1, 0 for any, and returns the one bound.
  func listen(_ port: Int = 0) async throws -> Int {
    let address = try SocketAddress(ipAddress: "127.0.0.1", port: port)
    let bound = try await loop.flatSubmit { [state, loop] in
      state.value?.hub.listen(on: address) ?? loop.makeFailedFuture(ClosedError())
    }.get()
    return try #require(bound.port)
  }

  func close() async throws {
    try await loop.flatSubmit { [state, loop] in
      let old = state.value
      state.value = nil
      return old?.hub.close() ?? loop.makeSucceededVoidFuture()
    }.get()
  }

  func setPeers(_ members: SortedMap<NodeID, Member>) async throws {
    try await withHub { hub, _ in hub.setPeers(members, configuration: LogIndex(1)) }
  }
}

/// The membership of nodes that listen on these ports of 127.0.0.1.
func members(_ ports: [UInt64: Int], host: String = "127.0.0.1") -> SortedMap<NodeID, Member> {
  SortedMap(
    ports.map { number, port in
      (
        NodeID(number),
        Member(
          id: NodeID(number), incarnation: DiskIncarnation(number),
          peerAddress: "\(host):\(port)", clientAddress: "")
      )
    })
}

/// Runs `body` with `count` connected hubs and closes them after it.
func withCluster(
  _ count: UInt64, timing: PeerTimeouts = .generous,
  security: (UInt64) throws -> TestPeerTLS? = { _ in nil },
  _ body: ([TestPeerNode], [UInt64: Int]) async throws -> Void
) async throws {
  var nodes: [TestPeerNode] = []
  var ports: [UInt64: Int] = [:]
  for number in 1...count {
    let node = try await TestPeerNode(number, timing: timing, security: try security(number))
    nodes.append(node)
    ports[number] = try await node.listen()
  }
  for node in nodes { try await node.setPeers(members(ports)) }
  for node in nodes {
    let others = Set(nodes.map(\.id)).subtracting([node.id])
    try await node.waitForEvents { others.isSubset(of: $0.connected) }
  }
  do { try await body(nodes, ports) } catch {
    for node in nodes { try await node.close() }
    throw error
  }
  for node in nodes { try await node.close() }
}

/// A heartbeat frame that tests identify by its round.
func heartbeat(_ round: UInt64, from: NodeID, to: NodeID) -> PeerFrame {
  .raft(
    Envelope(
      from: from, to: to, term: Term(1),
      message: .heartbeat(Heartbeat(round: round, commit: .zero))))
}

extension PeerTimeouts {
  /// Timeouts long enough that machine load cannot fail a test.
  static let generous = {
    var timing = PeerTimeouts()
    timing.handshake = .seconds(60)
    timing.connect = .seconds(60)
    timing.tcpUserTimeout = .seconds(60)
    return timing
  }()
}
