import Determinism
import NIOCore
import NIOPosix
import Synchronization
import TestTraits
import Testing

@testable import PeerSockets

@Suite("Peer connections that break during the handshake", .realTime, .timeLimit(.minutes(1)))
struct FailedWriteTests {
  /// Fails the first flush as NIO does: it delivers the remaining input, then closes the channel.
  private final class FailingSocket: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    private var hasFailed = false

    func flush(context: ChannelHandlerContext) {
      guard !hasFailed else { return }
      hasFailed = true
      context.fireChannelRead(NIOAny(ByteBuffer(bytes: [0])))
      context.close(promise: nil)
    }
  }

  /// Connects to `node` through a socket whose writes fail, and waits until it is closed.
  private func connect(to node: TestPeerNode, _ send: (RawPeer) async throws -> Void) async throws {
    try await node.setPeers(members([1: 1, 2: 1]))
    let hub = try await node.withHub { hub, _ in NIOLoopBound(hub, eventLoop: node.loop) }
    let listener = try await ServerBootstrap(group: node.loop).childChannelInitializer { channel in
      channel.eventLoop.makeCompletedFuture {
        try channel.pipeline.syncOperations.addHandler(FailingSocket())
        try hub.value.configureIncoming(channel)
      }
    }.bind(host: "127.0.0.1", port: 0).get()
    let peer = try await RawPeer(to: try #require(listener.localAddress?.port))
    try await send(peer)
    try await peer.closeFuture.get()
    try await listener.close()
  }

  @Test("a connection whose welcome cannot be written is not registered")
  func welcome() async throws {
    let node = try await TestPeerNode(1)
    try await connect(to: node) { try await $0.sendHello(as: 2, to: 1) }
    #expect(try await node.withHub { hub, _ in hub.incomingConnections.count } == 0)
    try await node.close()
  }

  @Test("TLS is started once, although its first write fails")
  func tls() async throws {
    let security = try TestPeerTLS(1)
    let node = try await TestPeerNode(1, security: security)
    // An unknown handshake message, to which TLS responds with an alert.
    try await connect(to: node) { try await $0.send([22, 3, 1, 0, 4, 99, 0, 0, 0]) }
    try await node.close()
    #expect(security.accepted.withLock { $0.count } == 1)
  }
}
