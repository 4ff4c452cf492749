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

  /// Shuts down gracefully: stops accepting, finishes in-flight requests with `Connection: close`,
  /// and completes when every connection is closed. Connections still open after `timeout` are
  /// reset.
  package func drain(within timeout: TimeAmount) -> EventLoopFuture<Void> {
    if let drained { return drained.futureResult }
    let promise = loop.makePromise(of: Void.self)
    drained = promise
    isDraining = true
    flushDelayedRejections()
    for listener in listeners {
      listener.close()
      for connection in Array(listener.connections.values) { connection.drain() }
    }
    guard metrics.connections > 0 else {
      finishDraining()
      return promise.futureResult
    }
    let loopBound = NIOLoopBound(self, eventLoop: loop)
    let resetTimer = loop.scheduleTask(in: timeout) {
      for listener in loopBound.value.listeners { listener.resetConnections() }
    }
    promise.futureResult.whenComplete { _ in resetTimer.cancel() }
    return promise.futureResult
  }

  func finishDraining() {
    stopSweepTimer()
    drained?.succeed()
  }

  /// Binds with SO_REUSEADDR, so that a restarted node need not wait for old connections to leave
  /// TIME_WAIT. SO_REUSEPORT must not be set: only one process may bind the virtual IP.
  ///
  /// - Parameter freeBind: Whether to allow binding an address that this host does not have yet.
  func bind(
    _ listener: Listener, to address: SocketAddress, freeBind: Bool = false
  ) -> EventLoopFuture<SocketAddress> {
    listeners.append(listener)
    listener.validatesHost = names.isEnforced(on: address)
    let loopBound = NIOLoopBound((self, listener), eventLoop: loop)
    let promise = loop.makePromise(of: SocketAddress.self)
    var bootstrap = ServerBootstrap(group: loop)
      .serverChannelOption(.backlog, value: 1024)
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
          promise.succeed(channel.localAddress ?? address)
        }
      }
    return promise.futureResult
  }
}
