internal import BinaryCodec
internal import NIOCore
internal import NIOHTTP1

/// Sends one request and delivers the response body line by line.
///
/// Invariant: the socket is read only while a consumer is waiting, which provides backpressure.
final class HTTPLineStreamHandler: ChannelDuplexHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias OutboundIn = Never
  typealias OutboundOut = HTTPClientRequestPart

  private let target: String
  private let body: Bytes
  private let host: String
  private let authorization: String?
  /// For status 200, this promise is fulfilled as soon as the response head arrives. For any other
  /// status, it is fulfilled with the whole error reply, including the body.
  private let headPromise: EventLoopPromise<HTTPReply>
  private var rejection: HTTPReply?
  private var hasStarted = false
  private var partial: [UInt8] = []
  private var lines = CircularBuffer<[UInt8]>()
  private var pendingRead: EventLoopPromise<[UInt8]?>?
  private var end: Result<[UInt8]?, any Error>?
  private var context: ChannelHandlerContext?

  init(
    _ target: String, _ body: Bytes, host: String, _ authorization: String?,
    _ headPromise: EventLoopPromise<HTTPReply>
  ) {
    self.target = target
    self.body = body
    self.host = host
    self.authorization = authorization
    self.headPromise = headPromise
  }

  func next() -> EventLoopFuture<[UInt8]?> {
    let loop = headPromise.futureResult.eventLoop
    // Buffered lines are delivered even if the connection has since closed.
    if let line = lines.popFirst() { return loop.makeSucceededFuture(line) }
    if let end { return loop.makeCompletedFuture(end) }
    let promise = loop.makePromise(of: [UInt8]?.self)
    pendingRead = promise
    context?.read()
    return promise.futureResult
  }

  private static let closedError = HTTPTransportError.lost("the connection is closed")

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    finish(.failure(Self.closedError))
    self.context = nil
  }

  func channelActive(context: ChannelHandlerContext) {
    var head = HTTPRequestHead(
      version: .http1_1, method: .GET, uri: target, headers: ["Host": host])
    if let authorization { head.headers.add(name: "Authorization", value: authorization) }
    if !body.isEmpty {
      head.method = .POST
      head.headers.add(name: "Content-Length", value: "\(body.count)")
    }
    context.write(wrapOutboundOut(.head(head)), promise: nil)
    if !body.isEmpty {
      context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: body)))), promise: nil)
    }
    context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    context.read()
    context.fireChannelActive()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head):
      let reply = HTTPReply(status: Int(head.status.code), body: [])
      guard head.status == .ok else {
        rejection = reply
        return
      }
      hasStarted = true
      headPromise.succeed(reply)
    case .body(let bytes):
      if let buffered = rejection?.body.count {
        guard buffered < Limits.errorBytes else { return }
        rejection?.body.append(contentsOf: bytes.readableBytesView)
      } else {
        splitLines(bytes.readableBytesView)
      }
    case .end:
      if let rejection { headPromise.succeed(rejection) }
      finish(.success(nil))
      context.close(promise: nil)
    }
  }

  /// Keeps reading until the response head, or the line that the consumer awaits, is complete.
  func channelReadComplete(context: ChannelHandlerContext) {
    if !hasStarted || pendingRead != nil { context.read() }
    context.fireChannelReadComplete()
  }

  private func splitLines(_ bytes: ByteBufferView) {
    for chunk in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      .enumerated()
    {
      if chunk.offset > 0 {
        lines.append(partial)
        partial = []
      }
      partial.append(contentsOf: chunk.element)
    }
    guard partial.count <= Limits.replyBytes else {
      finish(.failure(HTTPTransportError.replyTooLarge))
      context?.close(promise: nil)
      return
    }
    if let promise = pendingRead, let line = lines.popFirst() {
      pendingRead = nil
      promise.succeed(line)
    }
  }

  func channelInactive(context: ChannelHandlerContext) {
    finish(.failure(HTTPTransportError.lost("the server closed the connection")))
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    finish(.failure(error.tlsRejection ?? .lost(error.shortDescription, cause: error.tlsCause)))
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // Treat an idle event as a timeout only while waiting for the response head or for a line. At
    // other times the socket is not being read, so no data is expected.
    if event is IdleStateHandler.IdleStateEvent, pendingRead != nil || !hasStarted {
      finish(.failure(HTTPTransportError.timedOut))
      context.close(promise: nil)
    }
    context.fireUserInboundEventTriggered(event)
  }

  private func finish(_ result: Result<[UInt8]?, any Error>) {
    guard end == nil else { return }
    end = result
    if case .failure(let error) = result { headPromise.fail(error) }
    pendingRead?.completeWith(result)
    pendingRead = nil
  }
}
