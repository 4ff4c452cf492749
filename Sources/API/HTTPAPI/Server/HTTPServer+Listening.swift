package import NIOCore
internal import NIOPosix

extension HTTPServer {
  /// Listens on a local address until `drain` is called. Completes with the bound address, or with
  /// the bind error, such as EADDRINUSE.
  package func listen(on address: SocketAddress) -> EventLoopFuture<SocketAddress> {
    bind(Listener(), to: address)
  }

  /// Serves a channel that no listener accepted, such as an in-memory one.
  package func serve(_ channel: any Channel) throws {
    let listener = Listener()
    listeners.append(listener)
    try adopt(channel, by: listener)
  }

  /// The number of open connections across all listeners.
  package var connectionCount: Int { metrics.connections }

  /// Closes each unencrypted connection once its in-flight requests are complete.
  package func closePlaintextConnections() {
    for listener in listeners {
      for connection in Array(listener.connections.values) where !connection.isEncrypted {
        connection.closePlaintext()
      }
    }
  }

  /// Binds with SO_REUSEADDR, so that a restarted node need not wait for old connections to leave
  /// TIME_WAIT. SO_REUSEPORT must not be set: only one process may bind the virtual IP.
  ///
  /// - Parameter freeBind: Whether to allow binding an address that this host does not have yet.
  func bind(
    _ listener: Listener, to address: SocketAddress, freeBind: Bool = false
  ) -> EventLoopFuture<SocketAddress> {
    if listener.address == nil { listeners.append(listener) }
    listener.validatesHost = names.isEnforced(on: address)
    let loopBound = NIOLoopBound((self, listener), eventLoop: loop)
    let promise = loop.makePromise(of: SocketAddress.self)
    var bootstrap = ServerBootstrap(group: loop)
      .serverChannelOption(.backlog, value: 1024)
      .serverChannelOption(.maxMessagesPerRead, value: Limits.acceptBatch)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
    if freeBind { bootstrap = bootstrap.serverChannelOption(.freeBind(address), value: 1) }
    bootstrap
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelOption(
        .writeBufferWaterMark, value: .init(low: 64 << 10, high: 256 << 10)
      )
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try loopBound.value.0.adopt(channel, by: loopBound.value.1)
        }
      }
      .bind(to: address)
      .assumeIsolated()
      .whenComplete { result in
        switch result {
        case .failure(let error):
          self.listeners.removeAll { $0 === listener }
          promise.fail(error)
        case .success(let channel) where listener.isClosed:
          channel.close(promise: nil)
          promise.fail(ChannelError.ioOnClosedChannel)
        case .success(let channel):
          listener.channel = channel
          listener.address = channel.localAddress
          promise.succeed(channel.localAddress ?? address)
        }
      }
    return promise.futureResult
  }
}
