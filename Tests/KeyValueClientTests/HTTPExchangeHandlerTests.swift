import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import KeyValueClient

@Suite("Pairing requests with responses")
struct HTTPExchangeHandlerTests {
  /// Keeps the channel open after a close, as TLS does until the peer's close_notify.
  private final class LingeringClose: ChannelOutboundHandler, RemovableChannelHandler {
    typealias OutboundIn = HTTPClientRequestPart

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
      promise?.succeed()
    }
  }

  @Test("a response that the client's own close provokes does not complete a request")
  func responseAfterClose() throws {
    let lingering = LingeringClose()
    let channel = EmbeddedChannel(handlers: [lingering, HTTPExchangeHandler(host: "node")])
    try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    let reply = channel.eventLoop.makePromise(of: HTTPReply.self)
    try channel.writeOutbound(HTTPExchange(request: HTTPRequest(.get, "/"), reply: reply))
    channel.close(promise: nil)
    try channel.writeInbound(
      HTTPClientResponsePart.head(.init(version: .http1_1, status: .badRequest)))
    try channel.writeInbound(HTTPClientResponsePart.end(nil))
    #expect(throws: HTTPTransportError.self) { try reply.futureResult.wait() }
    channel.pipeline.syncOperations.removeHandler(lingering, promise: nil)
    _ = try channel.finish()
  }
}
