internal import BinaryCodec
internal import NIOCore
internal import NIOHTTP1

/// A request and the promise for its reply.
struct HTTPExchange: Sendable {
  let request: HTTPRequest
  let reply: EventLoopPromise<HTTPReply>
}

/// Pairs requests with replies on one connection, in FIFO order (RFC 9112 §9.3.2).
///
/// Invariant: `pendingReplies` holds exactly the requests that were written and have no reply yet.
/// Each is completed exactly once: by its reply, a closed connection, invalid HTTP or an oversized
/// reply. An unsolicited reply, or one without keep-alive, closes the channel so that no reply can
/// be mismatched.
final class HTTPExchangeHandler: ChannelDuplexHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias OutboundIn = HTTPExchange
  typealias OutboundOut = HTTPClientRequestPart

  private let host: String
  private var pendingReplies = CircularBuffer<EventLoopPromise<HTTPReply>>()
  private var partial: HTTPReply?
  private var closesAfterReply = false
  private var isClosed = false

  init(host: String) { self.host = host }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    let exchange = unwrapOutboundIn(data)
    guard !isClosed, !closesAfterReply, context.channel.isActive else {
      exchange.reply.fail(HTTPTransportError.notSent("the connection is closed"))
      promise?.fail(ChannelError.ioOnClosedChannel)
      return
    }
    guard pendingReplies.count < Limits.pipelined else {
      exchange.reply.fail(
        HTTPTransportError.notSent(
          "\(pendingReplies.count) requests are already queued on this connection"))
      promise?.fail(ChannelError.operationUnsupported)
      return
    }
    pendingReplies.append(exchange.reply)
    let request = exchange.request
    let head = HTTPRequestHead(
      version: .http1_1, method: request.method.http, uri: request.target,
      headers: headers(of: request))
    context.write(wrapOutboundOut(.head(head)), promise: nil)
    if !request.body.isEmpty {
      let body = context.channel.allocator.buffer(bytes: request.body)
      context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
    }
    context.write(wrapOutboundOut(.end(nil)), promise: promise)
  }

  private func headers(of request: HTTPRequest) -> HTTPHeaders {
    var headers = HTTPHeaders()
    headers.reserveCapacity(request.headers.count + 2)
    headers.add(name: "Host", value: host)
    if request.method != .get || !request.body.isEmpty {
      headers.add(name: "Content-Length", value: String(request.body.count))
    }
    for (name, value) in request.headers { headers.add(name: name, value: value) }
    return headers
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head):
      guard !pendingReplies.isEmpty else {
        return failAll(context, .lost("the server sent an unsolicited response"))
      }
      if !head.isKeepAlive { closesAfterReply = true }
      partial = HTTPReply(
        status: Int(head.status.code),
        retryAfter: head.headers.first(name: "retry-after").flatMap { Int($0) }, body: [])
      partial?.node = head.headers.first(name: "x-node").flatMap { UInt64($0) }
      partial?.closesConnection = closesAfterReply
    case .body(let bytes):
      guard let buffered = partial?.body.count else { return }
      guard buffered + bytes.readableBytes <= Limits.replyBytes else {
        return failAll(context, .replyTooLarge)
      }
      partial?.body.append(contentsOf: bytes.readableBytesView)
    case .end:
      guard let reply = partial, let promise = pendingReplies.popFirst() else { return }
      partial = nil
      promise.succeed(reply)
      if closesAfterReply { failAll(context, .lost("the server closed the connection")) }
    }
  }

  /// Fails pending requests before closing. TLS keeps reading while it closes, and the server's
  /// response to that half-close must not be taken for the outcome of a request.
  func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    failPending(.lost("the connection was closed before the response"))
    context.close(mode: mode, promise: promise)
  }

  func channelInactive(context: ChannelHandlerContext) {
    failAll(context, .lost("the server closed the connection"))
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    if let rejection = error.tlsRejection { return failAll(context, rejection) }
    let reason = error is HTTPParserError ? "the reply is not HTTP" : error.shortDescription
    failAll(context, .lost(reason, cause: error.tlsCause))
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    failAll(context, .lost("the connection was torn down"))
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is ReplyTimeoutEvent { failAll(context, .timedOut) }
    context.fireUserInboundEventTriggered(event)
  }

  /// Fails all pending requests and closes the channel, because later bytes can no longer be
  /// matched to a request.
  private func failAll(_ context: ChannelHandlerContext, _ failure: HTTPTransportError) {
    guard !isClosed else { return }
    failPending(failure)
    context.close(promise: nil)
  }

  private func failPending(_ failure: HTTPTransportError) {
    isClosed = true
    partial = nil
    let remaining = pendingReplies
    pendingReplies.removeAll()
    for promise in remaining { promise.fail(failure) }
  }
}

/// Fired into the pipeline when a request has waited too long.
struct ReplyTimeoutEvent: Sendable {}

extension HTTPRequest.Method {
  var http: HTTPMethod {
    switch self {
    case .get: .GET
    case .put: .PUT
    case .delete: .DELETE
    case .post: .POST
    }
  }
}
