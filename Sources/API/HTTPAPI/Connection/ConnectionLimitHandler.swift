internal import ClientConnections
internal import ClientProtocol
internal import NIOCore

/// Responds with 503 on a connection that exceeds the limit and its reserve, and closes it.
///
/// The response is sent only after the client's first bytes, because many clients treat an
/// unsolicited response as an error. Input is then drained until the client closes or the timeout
/// expires: closing a socket with unread bytes resets the connection, and the reset may overtake
/// the response (RFC 9112, section 9.6).
final class ConnectionLimitHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  private let server: HTTPServer
  private let permit: ConnectionPermit
  private var closeTimer: Scheduled<Void>?
  private var hasResponded = false

  init(_ server: HTTPServer, _ permit: ConnectionPermit) {
    (self.server, self.permit) = (server, permit)
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    server.release(permit)
    closeTimer?.cancel()
  }

  func channelActive(context: ChannelHandlerContext) {
    let limits = server.limits
    let timeout = TimeAmount.milliseconds(Int64(limits.lingerTicks) * limits.tickMilliseconds)
    let channel = context.channel
    closeTimer = context.eventLoop.scheduleTask(in: timeout) { channel.close(promise: nil) }
    context.fireChannelActive()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !hasResponded else { return }
    hasResponded = true
    var response = ByteBuffer()
    let status = server.writer.write(
      server.port.header, .init(persistence: .close), into: &response
    ) {
      $0.reject(.connectionLimit)
    }
    server.metrics.responses[status] += 1
    context.writeAndFlush(wrapOutboundOut(response), promise: nil)
    let channel = context.channel
    context.close(mode: .output).whenFailure { _ in channel.close(promise: nil) }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let event = event as? ChannelEvent, event == .inputClosed { context.close(promise: nil) }
    context.fireUserInboundEventTriggered(event)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }
}

extension HTTPRejection {
  static var connectionLimit: Self {
    HTTPRejection(.connectionLimit, status: 503)
  }
}
