package import NIOCore
internal import NIOHTTP1
internal import NIOPosix
import NameResolution

/// One keep-alive connection to one endpoint.
package final class Connection: Sendable {
  package let endpoint: Endpoint
  private let channel: any Channel

  private init(_ channel: any Channel, endpoint: Endpoint) {
    self.channel = channel
    self.endpoint = endpoint
  }

  /// Connects within `timeout`. Fails with `HTTPTransportError.notSent` or `.tlsRejected`.
  package static func open(
    _ endpoint: Endpoint, on group: any EventLoopGroup, timeout: TimeAmount,
    encryption: TLSConnector = TLSConnector(ClientEncryption())
  ) -> EventLoopFuture<Connection> {
    connect(endpoint, on: group, timeout: timeout, encryption: encryption)
      .flatMapErrorThrowing { error in
        let cause = (error as? DialError)?.cause ?? error
        if let rejection = cause.tlsRejection { throw rejection }
        throw HTTPTransportError.notSent(
          "cannot connect to \(endpoint): \(cause.shortDescription)", cause: cause.tlsCause)
      }
  }

  /// No TCP connection was established.
  struct DialError: Error {
    let cause: any Error
  }

  /// Opens the TCP connection and completes any TLS handshake. Fails with a `DialError`, or with
  /// the handshake's error.
  static func connect(
    _ endpoint: Endpoint, on group: any EventLoopGroup, timeout: TimeAmount,
    encryption: TLSConnector
  ) -> EventLoopFuture<Connection> {
    let loop = group.next()
    return ClientBootstrap(group: loop)
      .connectTimeout(timeout)
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try encryption.add(to: channel, toward: endpoint)
          try channel.pipeline.syncOperations.addHTTPClientHandlers()
          try channel.pipeline.syncOperations.addHandler(
            HTTPExchangeHandler(host: endpoint.description))
        }
      }
      .resolving(endpoint.host, port: endpoint.port, on: loop)
      .connect(host: endpoint.host, port: Int(endpoint.port))
      .flatMapErrorThrowing { throw DialError(cause: $0) }
      .flatMap { TLSConnector.awaitHandshake(on: $0, within: timeout) }
      .map { Connection($0, endpoint: endpoint) }
  }

  package var isOpen: Bool { channel.isActive }
  package var eventLoop: any EventLoop { channel.eventLoop }

  /// Writes a request. The future completes on the connection's event loop with the reply or an
  /// `HTTPTransportError`. Requests may be pipelined; replies arrive in order.
  ///
  /// - Parameter timeout: how long to wait for the whole reply. On expiry the connection is closed,
  ///   which also fails all later requests.
  package func send(_ request: HTTPRequest, timeout: TimeAmount?) -> EventLoopFuture<HTTPReply> {
    let promise = channel.eventLoop.makePromise(of: HTTPReply.self)
    let exchange = HTTPExchange(request: request, reply: promise)
    if channel.eventLoop.inEventLoop {
      begin(exchange, timeout: timeout)
    } else {
      channel.eventLoop.execute { self.begin(exchange, timeout: timeout) }
    }
    return promise.futureResult
  }

  /// Must run on the event loop, where an active channel is guaranteed to have its handlers. A
  /// write to a closed channel without handlers would never complete or time out.
  private func begin(_ exchange: HTTPExchange, timeout: TimeAmount?) {
    guard channel.isActive else {
      return exchange.reply.fail(HTTPTransportError.notSent("the connection is closed"))
    }
    channel.writeAndFlush(exchange, promise: nil)
    guard let timeout else { return }
    let channel = channel
    let timer = channel.eventLoop.scheduleTask(in: timeout) {
      channel.pipeline.fireUserInboundEventTriggered(ReplyTimeoutEvent())
    }
    exchange.reply.futureResult.whenComplete { _ in timer.cancel() }
  }

  package func close() { channel.close(promise: nil) }
}
