internal import ClientConnections
internal import LoopEnvironment
package import NIOCore
internal import NIOPosix
internal import Synchronization

extension HTTPServer {
  /// Serves a channel that no listener accepted, such as an in-memory one.
  package func serve(_ channel: any Channel) throws {
    let listener = Listener()
    listeners.append(listener)
    try adopt(channel, by: listener)
  }

  /// The number of open connections on this server's event loop.
  package var connectionCount: Int { metrics.connections }

  /// Closes each unencrypted connection once its in-flight requests are complete.
  package func closePlaintextConnections() {
    for listener in listeners {
      for connection in Array(listener.connections.values) where !connection.isEncrypted {
        connection.closePlaintext()
      }
    }
  }

  /// Adopts new connections a few at a time, so that established ones are served in between.
  func enqueue(_ batch: [AcceptedSocket]) {
    for accepted in batch { unadopted.append(accepted) }
    for _ in batch { adoptions.submit(adoptNext) }
  }

  private func adoptNext() {
    guard let accepted = unadopted.popFirst() else { return }
    let permit = accepted.permit
    guard acceptsConnections, !permit.isRevoked,
      let listener = listeners.first(where: { $0.socket === permit.source })
    else { return discard(accepted) }
    listener.hasNewConnections = true
    // The initializer takes the permit. It does not run if the socket cannot be configured.
    let pending = NIOLoopBoundBox(Optional((self, listener)), eventLoop: loop)
    ClientBootstrap(group: loop)
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelOption(.allowRemoteHalfClosure, value: true)
      .channelOption(.writeBufferWaterMark, value: .init(low: 64 << 10, high: 256 << 10))
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          guard let (server, listener) = pending.value.take() else { return }
          try server.addHandlers(to: channel, listener, permit)
        }
      }
      .withConnectedSocket(accepted.descriptor).assumeIsolated().whenComplete { _ in
        if pending.value != nil { self.release(permit) }
        accepted.account.add(-1, to: .connections)
        permit.source?.unadoptedCount.subtract(1, ordering: .sequentiallyConsistent)
      }
  }

  func discard(_ accepted: AcceptedSocket) {
    accepted.reset()
    accepted.account.add(-1, to: .connections)
    accepted.permit.source?.unadoptedCount.subtract(1, ordering: .sequentiallyConsistent)
    release(accepted.permit)
  }

  func release(_ permit: ConnectionPermit) {
    group.release(permit.slot)
    permit.source?.connectionClosed(permit.endpoints)
  }

  /// Serves a channel that has no slot yet. Throws if none is free.
  func adopt(_ channel: any Channel, by listener: Listener, isLocal: Bool = false) throws {
    let account = group.accounts[address: channel.remoteAddress?.ipAddress]
    let isPreferred = group.hasFewConnections(account)
    guard let slot = group.acquireSlot(isLocal: isLocal, isPreferred: isPreferred) else {
      throw ChannelError.ioOnClosedChannel
    }
    let permit = ConnectionPermit(slot: slot, isLocal: isLocal, isPreferred: isPreferred)
    try addHandlers(to: channel, listener, permit)
  }

  /// The last handler releases the permit when it is removed.
  private func addHandlers(
    to channel: any Channel, _ listener: Listener, _ permit: ConnectionPermit
  ) throws {
    var permit = permit
    if permit.slot == .rejected { reclaimReserve(for: &permit) }
    do {
      guard permit.slot != .rejected else {
        group.connectionsRefused.add(1, ordering: .relaxed)
        return try channel.pipeline.syncOperations.addHandler(ConnectionLimitHandler(self, permit))
      }
      let connection = ClientConnection(self, listener, permit, from: channel.remoteAddress)
      connection.rejectionReason = connectionRejection?(channel)
      if let security {
        // The connection itself decides whether plaintext is allowed.
        let detector = TLSDetector(reading: 1) { isTLS, _, insert in
          guard isTLS else { return true }
          connection.isEncrypted = true
          let handler = security.makeTLSHandler(
            named: ClientConnection.tlsHandlerName, isPreferred: connection.permit.isPreferred,
            onQueueChange: connection.handshakeQueueChanged)
          if (try? insert(handler)) != nil { return true }
          channel.close(promise: nil)
          return false
        }
        try channel.pipeline.syncOperations.addHandler(detector)
      }
      try channel.pipeline.syncOperations.addHandler(connection)
    } catch {
      release(permit)
      throw error
    }
  }

  /// Closes the oldest evictable connection in a reserve slot, and gives that slot to `permit`. A
  /// flood cannot evict a client with few connections, whose first bytes may still be on their way.
  private func reclaimReserve(for permit: inout ConnectionPermit) {
    let (isLocal, isPreferred) = (permit.isLocal, permit.isPreferred)
    let oldest = reserved.first {
      (isLocal || $0.permit.slot == .reserve)
        && (isPreferred || !group.hasFewConnections($0.client.account)) && $0.isEvictable
    }
    guard let oldest else { return }
    swap(&oldest.permit.slot, &permit.slot)
    oldest.closeSocket()
  }
}
