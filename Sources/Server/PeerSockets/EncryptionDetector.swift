internal import NIOCore

/// Looks at the first bytes of a connection that came in, and puts TLS in front of it when the peer
/// speaks that. It leaves then.
final class EncryptionDetector: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private let security: any PeerSecurity
  private let connection: IncomingHandler
  private var bytes = ByteBuffer()

  init(_ security: any PeerSecurity, _ connection: IncomingHandler) {
    self.security = security
    self.connection = connection
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var piece = unwrapInboundIn(data)
    bytes.writeBuffer(&piece)
    guard bytes.readableBytes >= 3 else { return }
    let pipeline = context.pipeline.syncOperations
    if Self.isEncrypted(bytes.readableBytesView) {
      do {
        try pipeline.addHandler(try security.answering(), position: .after(self))
        connection.isEncrypted = true
      } catch {
        return connection.refuse("cannot start TLS: \(error.inFewWords)")
      }
    } else if !security.allowsPlain {
      return connection.refuse(
        "the peer does not use TLS, but tls.members is on here; rejoin it with kvctl setup --join")
    }
    context.fireChannelRead(wrapInboundOut(bytes))
    pipeline.removeHandler(context: context, promise: nil)
  }

  /// A record of a handshake (RFC 8446, section 5.1). As the length of a hello, these bytes would
  /// exceed what a stranger may send.
  private static func isEncrypted(_ bytes: ByteBufferView) -> Bool {
    bytes.starts(with: [22, 3]) && bytes.dropFirst(2).first.map { $0 > 0 && $0 <= 4 } ?? false
  }
}
