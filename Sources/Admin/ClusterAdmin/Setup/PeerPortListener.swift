internal import AdminSupport
internal import KeyValueClient
internal import NIOCore
internal import NIOPosix
internal import NetworkTypes

/// Finds a cluster that still counts this machine as a member. Its nodes dial the peer port every
/// second, even while they have no leader and nobody holds their VIP.
enum PeerPortListener {
  /// Listens for `window`, and returns the address of the first node that connects. Sends nothing.
  static func firstConnectingPeer(at peer: HostPort, within window: Duration)
    async throws(CommandFailure)
    -> String?
  {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let caller = loop.makePromise(of: String?.self)
    loop.scheduleTask(in: TimeAmount(window)) { caller.succeed(nil) }
    do {
      guard let address = SocketAddress(preferringLocal: peer.host, port: peer.port) else {
        throw CommandFailure("the name does not resolve")
      }
      let server = try await ServerBootstrap(group: loop)
        .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
        .childChannelInitializer { $0.pipeline.addHandler(Greeting(caller: caller)) }
        .bind(to: address).get()
      let found = try await caller.futureResult.get()
      try await server.close().get()
      return found
    } catch {
      throw CommandFailure("cannot listen at \(peer): \(error); nothing was changed")
    }
  }

  /// Distinguishes a Quoin peer from a port scan or a health check by the first bytes that it
  /// sends.
  private final class Greeting: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    private let caller: EventLoopPromise<String?>

    init(caller: EventLoopPromise<String?>) { self.caller = caller }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let bytes = unwrapInboundIn(data).readableBytesView
      // A TLS handshake record, or the magic number of the plaintext handshake.
      if bytes.starts(with: [0x16, 0x03]) || bytes.firstRange(of: "QUOINPR".utf8) != nil {
        caller.succeed(context.remoteAddress?.ipAddress ?? "an unknown address")
      }
      context.close(promise: nil)
    }
  }
}
