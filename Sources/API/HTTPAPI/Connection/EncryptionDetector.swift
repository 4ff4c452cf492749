internal import NIOCore

/// Looks at the first byte of a connection, and puts TLS in front of it when the client speaks
/// that. It leaves then; what is to be said of a client who does not is up to the connection.
final class EncryptionDetector: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// Of every connection with TLS: the type of a handshake's record (RFC 8446, section 5.1).
  static let firstByte: UInt8 = 22

  private let security: any ClientSecurity
  private let connection: ClientConnection

  init(_ security: any ClientSecurity, _ connection: ClientConnection) {
    self.security = security
    self.connection = connection
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = unwrapInboundIn(data)
    guard let first = bytes.readableBytesView.first else { return }
    let pipeline = context.pipeline.syncOperations
    if first == Self.firstByte {
      do {
        connection.isEncrypted = true
        try pipeline.addHandler(security.encryption(for: context.channel), position: .after(self))
      } catch {
        return context.close(promise: nil)
      }
    }
    context.fireChannelRead(wrapInboundOut(bytes))
    pipeline.removeHandler(context: context, promise: nil)
  }
}
