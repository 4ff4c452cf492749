import BinaryCodec
import Determinism
import NIOCore
import NIOPosix
import PeerProtocol
import RaftTypes
import Testing

/// A plain TCP client that sends arbitrary bytes and buffers everything it receives.
struct RawPeer: Sendable {
  let channel: any Channel
  private let inbox: NIOLoopBoundBox<[UInt8]>
  /// Completes when the other end closes the connection.
  var closeFuture: EventLoopFuture<Void> { channel.closeFuture }

  /// Connects to `port` of 127.0.0.1; reads nothing by itself when `reading` is false.
  init(to port: Int, from host: String = "127.0.0.1", reading: Bool = true) async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let inbox = NIOLoopBoundBox.makeBoxSendingValue([UInt8](), eventLoop: loop)
    self.inbox = inbox
    channel = try await ClientBootstrap(group: loop)
      .bind(to: SocketAddress(ipAddress: host, port: 0))
      .channelOption(.autoRead, value: reading)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(ByteCollectingHandler(inbox))
        }
      }
      .connect(host: "127.0.0.1", port: port).get()
  }

  func send(_ bytes: [UInt8]) async throws {
    try await channel.writeAndFlush(ByteBuffer(bytes: bytes)).get()
  }

  /// Sends a handshake hello from `node`, addressed to node `expects`.
  func sendHello(
    as node: UInt64, to expects: UInt64, cluster: ClusterID = TestPeerNode.cluster,
    disk: UInt64? = nil,
    channel kind: PeerChannelKind = .messages
  ) async throws {
    var writer = ByteWriter()
    let identity = Handshake.Identity(
      cluster: cluster, node: NodeID(node), incarnation: DiskIncarnation(disk ?? node))
    Handshake.write(
      Handshake.Hello(
        identity: identity, expects: NodeID(expects), channel: kind, configuration: LogIndex(1),
        address: ""),
      to: &writer)
    try await send(writer.bytes)
  }

  /// Waits for the remote end to close, then returns its handshake response, or nil if it sent
  /// none.
  func responseAfterClose() async throws -> Handshake.Response? {
    try await closeFuture.get()
    let bytes = try await channel.eventLoop.submit { inbox.value }.get()
    var decoder = FrameDecoder(limit: PeerProtocol.Limits.handshakeBody)
    decoder.feed(bytes[...])
    return try decoder.next().map { try Handshake.response($0) }
  }
}

private final class ByteCollectingHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  private let inbox: NIOLoopBoundBox<[UInt8]>

  init(_ inbox: NIOLoopBoundBox<[UInt8]>) { self.inbox = inbox }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    inbox.value.append(contentsOf: unwrapInboundIn(data).readableBytesView)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }
}

/// A listener that accepts every handshake as `node` but never reads from its connections.
final class NonReadingPeer: Sendable {
  let port: Int
  private let listener: any Channel

  init(as node: UInt64) async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let identity = Handshake.Identity(
      cluster: TestPeerNode.cluster, node: NodeID(node), incarnation: DiskIncarnation(node))
    listener = try await ServerBootstrap(group: loop)
      .childChannelOption(.autoRead, value: false)
      .childChannelOption(.socketOption(.so_rcvbuf), value: 8192)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(HandshakeAcceptingHandler(identity))
        }
      }
      .bind(host: "127.0.0.1", port: 0).get()
    port = try #require(listener.localAddress?.port)
  }

  func close() async throws { try await listener.close() }
}

private final class HandshakeAcceptingHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  private let identity: Handshake.Identity

  init(_ identity: Handshake.Identity) { self.identity = identity }

  func channelActive(context: ChannelHandlerContext) {
    var writer = ByteWriter()
    Handshake.write(.welcome(.newest, identity), to: &writer)
    // The response can be sent without reading the hello first.
    context.channel.writeAndFlush(ByteBuffer(bytes: writer.bytes), promise: nil)
  }
}
