internal import NIOCore

/// Inspects the first bytes of an accepted connection, inserts a TLS handler if needed, and then
/// removes itself.
final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private let security: any PeerSecurity
  private let connection: IncomingPeerHandler
  private var bytes = ByteBuffer()
  /// A write that fails while the first bytes are processed re-enters `channelRead`.
  private var hasDetected = false

  init(_ security: any PeerSecurity, _ connection: IncomingPeerHandler) {
    self.security = security
    self.connection = connection
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !hasDetected else { return context.fireChannelRead(data) }
    var chunk = unwrapInboundIn(data)
    bytes.writeBuffer(&chunk)
    guard bytes.readableBytes >= 3 else { return }
    hasDetected = true
    let pipeline = context.pipeline.syncOperations
    if Self.isEncrypted(bytes.readableBytesView) {
      do {
        let handler = try security.makeServerHandler(isFromMemberHost: connection.isFromMemberHost)
        try pipeline.addHandler(handler, position: .after(self))
        connection.isEncrypted = true
      } catch {
        return connection.reject("cannot start TLS: \(error.shortDescription)")
      }
    } else if !security.allowsPlaintext, !IncomingPeerHandler.isMTUProbe(bytes) {
      return connection.reject(
        "the peer does not use TLS, but tls.members is on here; rejoin it with kvctl setup --join")
    }
    context.fireChannelRead(wrapInboundOut(bytes))
    pipeline.removeHandler(context: context, promise: nil)
  }

  /// Whether the bytes start a TLS handshake record (RFC 8446 §5.1). A plaintext peer handshake
  /// cannot be mistaken for one: it starts with its length, and these bytes would encode a length
  /// above the handshake size limit.
  private static func isEncrypted(_ bytes: ByteBufferView) -> Bool {
    bytes.starts(with: [22, 3]) && bytes.dropFirst(2).first.map { $0 > 0 && $0 <= 4 } ?? false
  }
}
