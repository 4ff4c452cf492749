internal import NIOCore

/// Inspects the first byte of a connection, adds a TLS handler if the client is starting a
/// handshake, and removes itself. `ClientConnection` decides whether plaintext is allowed.
final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// The first byte of every TLS connection (RFC 8446, section 5.1).
  static let handshakeRecordType: UInt8 = 22
  static let handlerName = "tls"

  private let security: any ClientTLSProvider
  private let connection: ClientConnection
  /// A write that fails while the first bytes are processed re-enters `channelRead`.
  private var hasDetected = false

  init(_ security: any ClientTLSProvider, _ connection: ClientConnection) {
    self.security = security
    self.connection = connection
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !hasDetected else { return context.fireChannelRead(data) }
    let bytes = unwrapInboundIn(data)
    guard let first = bytes.readableBytesView.first else { return }
    hasDetected = true
    let pipeline = context.pipeline.syncOperations
    if first == Self.handshakeRecordType {
      do {
        connection.isEncrypted = true
        let handler = security.makeTLSHandler(
          named: Self.handlerName, isPreferred: connection.permit.isPreferred,
          onQueueChange: connection.handshakeQueueChanged)
        try pipeline.addHandler(handler, position: .after(self))
      } catch {
        return context.close(promise: nil)
      }
    }
    context.fireChannelRead(wrapInboundOut(bytes))
    pipeline.removeHandler(context: context, promise: nil)
  }
}
