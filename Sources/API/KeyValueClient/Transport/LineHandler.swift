internal import BinaryCodec
internal import NIOCore
internal import NIOHTTP1

/// Sends one request, and hands out its reply in lines.
///
/// Invariant: the socket is read only while somebody waits for what comes.
final class LineHandler: ChannelDuplexHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias OutboundIn = Never
  typealias OutboundOut = HTTPClientRequestPart

  private let target: String
  private let body: Bytes
  private let host: String
  private let authorization: String?
  /// Told once: with the head alone of a reply in lines, else with the whole reply.
  private let begun: EventLoopPromise<HTTPReply>
  private var refusal: HTTPReply?
  private var hasBegun = false
  private var partial: [UInt8] = []
  private var lines = CircularBuffer<[UInt8]>()
  private var waiting: EventLoopPromise<[UInt8]?>?
  private var end: Result<[UInt8]?, any Error>?
  private var context: ChannelHandlerContext?

  init(
    _ target: String, _ body: Bytes, host: String, _ authorization: String?,
    _ begun: EventLoopPromise<HTTPReply>
  ) {
    self.target = target
    self.body = body
    self.host = host
    self.authorization = authorization
    self.begun = begun
  }

  func next() -> EventLoopFuture<[UInt8]?> {
    let loop = begun.futureResult.eventLoop
    // What came before the end counts, also when the connection has gone since.
    if let line = lines.popFirst() { return loop.makeSucceededFuture(line) }
    if let end { return loop.makeCompletedFuture(end) }
    let promise = loop.makePromise(of: [UInt8]?.self)
    waiting = promise
    context?.read()
    return promise.futureResult
  }

  private static let gone = ExchangeFailure.lost("the connection is closed")

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    finish(.failure(Self.gone))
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
        refusal = reply
        return
      }
      hasBegun = true
      begun.succeed(reply)
    case .body(let bytes):
      if let held = refusal?.body.count {
        guard held < Limits.errorBytes else { return }
        refusal?.body.append(contentsOf: bytes.readableBytesView)
      } else {
        take(bytes.readableBytesView)
      }
    case .end:
      if let refusal { begun.succeed(refusal) }
      finish(.success(nil))
      context.close(promise: nil)
    }
  }

  /// Goes on reading while what came is not enough for whoever waits.
  func channelReadComplete(context: ChannelHandlerContext) {
    if !hasBegun || waiting != nil { context.read() }
    context.fireChannelReadComplete()
  }

  private func take(_ bytes: ByteBufferView) {
    for piece in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      .enumerated()
    {
      if piece.offset > 0 {
        lines.append(partial)
        partial = []
      }
      partial.append(contentsOf: piece.element)
    }
    guard partial.count <= Limits.replyBytes else {
      finish(.failure(ExchangeFailure.replyTooLarge))
      context?.close(promise: nil)
      return
    }
    if let promise = waiting, let line = lines.popFirst() {
      waiting = nil
      promise.succeed(line)
    }
  }

  func channelInactive(context: ChannelHandlerContext) {
    finish(.failure(ExchangeFailure.lost("the server closed the connection")))
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    finish(.failure(error.tlsRejection ?? .lost(error.inFewWords, cause: error.tlsCause)))
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // Silence only means something while the socket is read.
    if event is IdleStateHandler.IdleStateEvent, waiting != nil || !hasBegun {
      finish(.failure(ExchangeFailure.timedOut))
      context.close(promise: nil)
    }
    context.fireUserInboundEventTriggered(event)
  }

  private func finish(_ result: Result<[UInt8]?, any Error>) {
    guard end == nil else { return }
    end = result
    if case .failure(let error) = result { begun.fail(error) }
    waiting?.completeWith(result)
    waiting = nil
  }
}
