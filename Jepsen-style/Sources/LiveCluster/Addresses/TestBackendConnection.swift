internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// A client connection to a `TestBackendHTTPServer`. It never reconnects.
final class TestBackendConnection {
  private let channel: (any Channel)?

  init(to address: String) async {
    channel = try? await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .connectTimeout(.seconds(2))
      .channelInitializer { $0.pipeline.addHTTPClientHandlers() }
      .connect(host: address, port: Int(TestBackendHTTPServer.port)).get()
  }

  deinit { channel?.close(promise: nil) }

  /// Returns the response body, or nil unless status 200 arrives within two seconds.
  func get(_ path: String = "/") async -> String? {
    guard let channel, channel.isActive else { return nil }
    let response = channel.eventLoop.makePromise(of: String?.self)
    let timer = channel.eventLoop.scheduleTask(in: .seconds(2)) { channel.close(promise: nil) }
    defer { timer.cancel() }
    channel.closeFuture.whenComplete { _ in response.succeed(nil) }
    channel.eventLoop.submit {
      try channel.pipeline.syncOperations.addHandler(ResponseReader(response))
      let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path)
      channel.write(HTTPClientRequestPart.head(head), promise: nil)
      channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }.cascadeFailure(to: response)
    return try? await response.futureResult.get()
  }

  private final class ResponseReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart
    private let response: EventLoopPromise<String?>
    private var body: String?

    init(_ response: EventLoopPromise<String?>) { self.response = response }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      switch unwrapInboundIn(data) {
      case .head(let head): body = head.status == .ok ? "" : nil
      case .body(let bytes): body? += String(buffer: bytes)
      case .end:
        context.pipeline.syncOperations.removeHandler(self, promise: nil)
        response.succeed(body)
      }
    }
  }
}
