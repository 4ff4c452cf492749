internal import NIOCore
internal import PeerProtocol

/// Forwards the channel events of an outgoing connection to its `OutgoingPeerLink`.
final class OutgoingPeerHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let link: OutgoingPeerLink
  private var decoder = FrameDecoder(limit: Limits.handshakeBody)
  private var closeReason = ConnectionCloseReason()

  init(for link: OutgoingPeerLink) { self.link = link }

  func channelActive(context: ChannelHandlerContext) { link.connected(context.channel) }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    unwrapInboundIn(data).withUnsafeReadableBytes { decoder.feed($0) }
    do throws(PeerError) {
      while let raw = try decoder.next() { try link.received(raw, on: context.channel) }
    } catch {
      closeReason.recordProtocolError(error)
      context.close(promise: nil)
    }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable { link.drain() }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    closeReason.recordError(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) {
    link.closed(context.channel, reset: closeReason.isReset, reason: closeReason.description)
  }
}
