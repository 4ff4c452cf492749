package import NIOCore

/// Inspects the first bytes of an accepted connection, inserts a TLS handler if they start a
/// handshake, and removes itself. That lets one port serve both kinds while TLS is turned on.
package final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
  package typealias InboundIn = ByteBuffer
  package typealias InboundOut = ByteBuffer

  /// The first byte of every TLS connection (RFC 8446, section 5.1).
  package static let handshakeRecordType: UInt8 = 22

  private let count: Int
  private let admit:
    (_ isTLS: Bool, ByteBuffer, _ insert: (any ChannelHandler) throws -> Void) -> Bool
  private var bytes = ByteBuffer()
  /// A write that fails while the first bytes are processed re-enters `channelRead`.
  private var hasDetected = false

  /// - Parameters:
  ///   - count: How many bytes, at most three, tell TLS from the port's plaintext protocol.
  ///   - admit: Inserts the TLS handler if needed, and returns whether to go on. Otherwise it must
  ///     close the connection.
  package init(
    reading count: Int,
    admit:
      @escaping (_ isTLS: Bool, ByteBuffer, _ insert: (any ChannelHandler) throws -> Void) -> Bool
  ) {
    (self.count, self.admit) = (count, admit)
  }

  package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !hasDetected else { return context.fireChannelRead(data) }
    bytes.writeImmutableBuffer(unwrapInboundIn(data))
    guard bytes.readableBytes >= count else { return }
    hasDetected = true
    // A handshake record starts with its type, and a version from 3.1 to 3.4.
    let header = [Self.handshakeRecordType...Self.handshakeRecordType, 3...3, 1...4].prefix(count)
    let isTLS = zip(header, bytes.readableBytesView).allSatisfy { $0.contains($1) }
    let pipeline = context.pipeline.syncOperations
    guard admit(isTLS, bytes, { try pipeline.addHandler($0, position: .after(self)) }) else {
      return
    }
    context.fireChannelRead(wrapInboundOut(bytes))
    pipeline.removeHandler(context: context, promise: nil)
  }
}
