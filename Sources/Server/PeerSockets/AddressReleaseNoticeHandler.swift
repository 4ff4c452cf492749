internal import NIOCore

/// Intercepts the address release notice that a dead peer's vipguard helper writes to the
/// connection, before the TLS handler sees it. vipguard has no access to the TLS session, so the
/// notice is signed instead of encrypted.
final class AddressReleaseNoticeHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private let connection: IncomingPeerHandler
  private var hasStarted = false

  init(_ connection: IncomingPeerHandler) { self.connection = connection }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = unwrapInboundIn(data)
    // Pass TLS records, such as a live peer's close alert, on to the TLS handler. Their first byte
    // is 20 to 23, whereas a release notice starts with its length, which is never in that range.
    if !hasStarted, let first = bytes.readableBytesView.first, (20...23).contains(first) {
      return context.fireChannelRead(data)
    }
    hasStarted = true
    connection.receiveReleaseNotice(bytes)
  }
}
