internal import ClientProtocol
internal import NIOCore

/// Answers 503 to a connection that there is no room for, whatever it asks, and closes it.
///
/// The answer leaves when the client has said something: one that comes before the request is taken
/// for a mistake by many clients. What the client still sends is read until it closes its side or
/// its time is over, because a socket that is closed with unread bytes resets the connection, and
/// the reset may overtake the answer (RFC 9112, section 9.6).
final class RefusingHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  private let server: HTTPServer
  private var cutoff: Scheduled<Void>?
  private var isAnswered = false

  init(_ server: HTTPServer) { self.server = server }

  func handlerAdded(context: ChannelHandlerContext) { server.gauges.connectionsLeaving += 1 }

  func handlerRemoved(context: ChannelHandlerContext) {
    server.gauges.connectionsLeaving -= 1
    cutoff?.cancel()
  }

  func channelActive(context: ChannelHandlerContext) {
    let limits = server.limits
    let patience = TimeAmount.milliseconds(Int64(limits.lingerTicks) * limits.tickMilliseconds)
    let channel = context.channel
    cutoff = context.eventLoop.scheduleTask(in: patience) { channel.close(promise: nil) }
    context.fireChannelActive()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isAnswered else { return }
    isAnswered = true
    var answer = ByteBuffer()
    let status = server.writer.write(
      server.port.stamp, .init(persistence: .close), into: &answer
    ) {
      $0.refuse(
        Refusal(
          .overloaded("this node is at its connection limit; use another node, or retry later"),
          status: 503))
    }
    server.gauges.responses[status] += 1
    context.writeAndFlush(wrapOutboundOut(answer), promise: nil)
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
