package import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// One keep-alive connection to one endpoint.
package final class Connection: Sendable {
  package let endpoint: Endpoint
  private let channel: any Channel

  private init(_ channel: any Channel, endpoint: Endpoint) {
    self.channel = channel
    self.endpoint = endpoint
  }

  /// Connects within `timeout`; fails with `ExchangeFailure.notSent`.
  package static func open(
    _ endpoint: Endpoint, on group: any EventLoopGroup, timeout: TimeAmount,
    encryption: Encryption = Encryption(ClientEncryption())
  ) -> EventLoopFuture<Connection> {
    connect(endpoint, on: group, timeout: timeout, encryption: encryption)
      .flatMapErrorThrowing { error in
        let cause = (error as? DialError)?.cause ?? error
        if let rejection = cause.tlsRejection { throw rejection }
        throw ExchangeFailure.notSent(
          "cannot connect to \(endpoint): \(cause.inFewWords)", cause: cause.tlsCause)
      }
  }

  /// No TCP connection was established.
  struct DialError: Error {
    let cause: any Error
  }

  /// Fails with a `DialError`, or with the error of the TLS handshake.
  static func connect(
    _ endpoint: Endpoint, on group: any EventLoopGroup, timeout: TimeAmount, encryption: Encryption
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
            ExchangeHandler(host: endpoint.description))
        }
      }
      .connect(host: endpoint.host, port: Int(endpoint.port))
      .flatMapErrorThrowing { throw DialError(cause: $0) }
      .flatMap { Encryption.agreement(on: $0, within: timeout) }
      .map { Connection($0, endpoint: endpoint) }
  }

  package var isOpen: Bool { channel.isActive }
  package var eventLoop: any EventLoop { channel.eventLoop }

  /// Writes a request; the reply, or an `ExchangeFailure`, arrives on the connection's loop.
  /// Requests may be sent before earlier replies have come; replies come in order.
  ///
  /// - Parameter timeout: how long to wait for the whole reply; then the connection is closed, and
  ///   with it every request that waits behind.
  package func send(_ request: HTTPRequest, timeout: TimeAmount?) -> EventLoopFuture<HTTPReply> {
    let promise = channel.eventLoop.makePromise(of: HTTPReply.self)
    let exchange = Exchange(request: request, reply: promise)
    if channel.eventLoop.inEventLoop {
      begin(exchange, timeout: timeout)
    } else {
      channel.eventLoop.execute { self.begin(exchange, timeout: timeout) }
    }
    return promise.futureResult
  }

  /// On the loop: a channel that is active there still has its handlers. A closed one has none soon
  /// after, and what is written to it then goes nowhere, with nobody told and no deadline.
  private func begin(_ exchange: Exchange, timeout: TimeAmount?) {
    guard channel.isActive else {
      return exchange.reply.fail(ExchangeFailure.notSent("the connection is closed"))
    }
    channel.writeAndFlush(exchange, promise: nil)
    guard let timeout else { return }
    let channel = channel
    let alarm = channel.eventLoop.scheduleTask(in: timeout) {
      channel.pipeline.fireUserInboundEventTriggered(ReplyDeadline())
    }
    exchange.reply.futureResult.whenComplete { _ in alarm.cancel() }
  }

  package func close() { channel.close(promise: nil) }
}
