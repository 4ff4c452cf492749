internal import NIOCore

/// Intercepts, ahead of the TLS handler, the release notice from a dead node's guard. The guard has
/// no access to the TLS session, so the notice is signed instead of encrypted.
final class ReleaseNoticeHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private let connection: IncomingPeerHandler
  private var hasStarted = false

  init(_ connection: IncomingPeerHandler) { self.connection = connection }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = unwrapInboundIn(data)
    // A live node sends only a TLS close alert here, and TLS records start with 20 to 23. A notice
    // starts with its length, which is never in that range.
    if !hasStarted, let first = bytes.readableBytesView.first, (20...23).contains(first) {
      return context.fireChannelRead(data)
    }
    hasStarted = true
    connection.receiveReleaseNotice(bytes)
  }
}
