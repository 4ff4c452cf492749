internal import NIOCore

/// On the connection of a dead node's guard, in front of TLS: hands over what the guard writes. It
/// has no part in the node's TLS session, so its word comes signed instead of encrypted.
final class LastWordHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private let connection: IncomingHandler
  private var hasBegun = false

  init(_ connection: IncomingHandler) { self.connection = connection }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = unwrapInboundIn(data)
    // A node that lives says nothing but goodbye, in a record of TLS: those begin with 20 to 23. A
    // frame begins with its length, which is another one for each word there is.
    if !hasBegun, let first = bytes.readableBytesView.first, (20...23).contains(first) {
      return context.fireChannelRead(data)
    }
    hasBegun = true
    connection.hearLastWord(bytes)
  }
}
