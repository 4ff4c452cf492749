package import NIOCore

/// A node's listening sockets. They accept on a thread of their own, and spread the connections
/// over the servers of the I/O threads.
///
/// Confined to the replica's event loop, on which all returned futures complete. Each server
/// receives its commands in the order of the calls.
package final class ClientListeners {
  private let loop: any EventLoop
  private let acceptor: any EventLoop
  private let names: AllowedHosts
  private let events: VIPConnectionEventQueue
  private var distribution: ConnectionDistributor.Configuration
  private var sockets: [ListeningSocket] = []
  private var isStopping = false
  /// Incremented when a phase of a drain begins or is cancelled.
  private var drainGeneration = 0

  /// - Parameter warn: Logs a warning. Called on `acceptor`.
  package init(
    on loop: any EventLoop, acceptor: any EventLoop, group: HTTPServerGroup,
    names: AllowedHosts = AllowedHosts(), warn: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    (self.loop, self.acceptor, self.names) = (loop, acceptor, names)
    events = VIPConnectionEventQueue(on: loop)
    distribution = .init(
      group: group, warning: ConnectionLimitWarning(limit: group.limits.connections, warn))
  }

  /// Creates listeners that share the event loop of their only server.
  package convenience init(serving server: HTTPServer) {
    self.init(on: server.loop, acceptor: server.loop, group: server.group, names: server.names)
    attach([NIOLoopBound(server, eventLoop: server.loop)])
  }

  package func attach(_ servers: [NIOLoopBound<HTTPServer>]) {
    precondition(sockets.isEmpty, "ClientListeners: servers must be attached before listening")
    distribution.servers = servers
  }

  /// Listens on a local address until `drain` is called. Completes with the bound address, or with
  /// the bind error, such as EADDRINUSE.
  /// - Parameter freely: See `ServerBootstrap.bindFreely`.
  package func listen(on address: SocketAddress, freely: Bool = false)
    -> EventLoopFuture<SocketAddress>
  {
    open(.own, at: address, freely: freely)
  }

  /// Starts the servers' timeout sweeps. `drain(within:)` stops them.
  package func start() { broadcast { $0.start() } }

  private var limits: Limits { distribution.group.limits }

  private func open(
    _ kind: ListeningSocket.Kind, at address: SocketAddress, freely: Bool = false
  ) -> EventLoopFuture<SocketAddress> {
    let socket = ListeningSocket(kind, at: address, freely: freely, on: acceptor, events: events)
    let validatesHost = names.isEnforced(on: address)
    sockets.append(socket)
    broadcast { $0.listeners.append(Listener(socket, validatesHost: validatesHost)) }
    return socket.bind(distribution).hop(to: loop).assumeIsolated().flatMapErrorThrowing {
      self.remove(socket)
      throw $0
    }.flatMapThrowing {
      guard self.sockets.contains(where: { $0 === socket }) else {
        throw ChannelError.ioOnClosedChannel
      }
      return socket.address
    }.nonisolated()
  }

  private func remove(_ socket: ListeningSocket) {
    sockets.removeAll { $0 === socket }
    broadcast { server in server.listeners.removeAll { $0.socket === socket } }
  }

  private func broadcast(_ body: @escaping @Sendable (HTTPServer) -> Void) {
    for server in distribution.servers { server.eventLoop.execute { body(server.value) } }
  }

  private func onAllServers(
    _ body: @escaping @Sendable (HTTPServer) -> EventLoopFuture<Void>
  ) -> EventLoopFuture<Void> {
    let results = distribution.servers.map { server in
      server.eventLoop.flatSubmit { body(server.value) }
    }
    return .andAllComplete(results, on: loop)
  }
}

/// In loopback mode, only one process can bind the virtual IP, which ensures a single holder, so a
/// node binds it only on acquiring it. In the other modes, nodes bind it in advance to speed up
/// failover.
extension ClientListeners {
  /// Receives the events of the virtual IP's connections. Not retained.
  package var vipConnectionObserver: (any VIPConnectionObserver)? {
    get { events.observer }
    set { events.observer = newValue }
  }

  var virtualSockets: [ListeningSocket] { sockets.filter { $0.kind != .own } }

  /// Whether clients are accepted on the virtual IP. Also true while its socket is being bound.
  package var holdsVirtualAddress: Bool { virtualSockets.contains(where: \.isAdmitting) }

  /// Listens on the virtual IP, which this node now holds. Fails with EADDRINUSE until the previous
  /// holder has released it; the caller should retry.
  package func openVirtualAddress(_ address: SocketAddress) -> EventLoopFuture<Void> {
    precondition(virtualSockets.isEmpty, "ClientListeners: the virtual IP is open already")
    return open(.exclusive, at: address).map { _ in }
  }

  /// Resets the virtual IP's connections, and completes when its sockets are closed. It does not
  /// wait for the I/O threads, whose connections do not keep another process from binding.
  @discardableResult
  package func closeVirtualAddress() -> EventLoopFuture<Void> {
    let closing = virtualSockets
    let closed = closing.map { $0.close() }
    resetVirtualAddress()
    for socket in closing { remove(socket) }
    return .andAllComplete(closed, on: loop)
  }

  /// Binds addresses that this node may hold later. Incoming connections are reset until
  /// `admitToVirtualAddress` is called. Completes when all addresses are bound.
  package func standBy(on addresses: [SocketAddress]) -> EventLoopFuture<Void> {
    precondition(virtualSockets.isEmpty, "ClientListeners: the virtual IP is open already")
    return EventLoopFuture.andAllSucceed(addresses.map { open(.standby, at: $0) }, on: loop)
  }

  /// Serves the connections that arrive from now on at the addresses that `standBy` bound.
  package func admitToVirtualAddress() {
    guard !isStopping, !holdsVirtualAddress else { return }
    broadcast { $0.resumeVirtualAddress() }
    for socket in virtualSockets {
      socket.admit()
      socket.resume()
    }
  }

  /// Resets all connections to the virtual IP, so that clients reconnect to the new holder
  /// (pitfall 65). No request is read from them once this returns. The sockets stay bound for the
  /// next acquisition. After a drain, they go on dropping SYNs until then.
  ///
  /// Completes when the I/O threads have sent the resets, or after `timeout`.
  @discardableResult
  package func resetVirtualAddress(within timeout: TimeAmount = .zero) -> EventLoopFuture<Void> {
    let held = virtualSockets.filter(\.isAdmitting)
    guard !held.isEmpty else { return loop.makeSucceededVoidFuture() }
    for socket in held { socket.revoke() }
    if !isStopping {
      drainGeneration += 1
      for socket in held { socket.cancelStop() }
    }
    let reset = onAllServers { $0.resetRevokedConnections() }
    guard timeout > .zero, held.contains(where: \.hasConnections) else {
      return loop.makeSucceededVoidFuture()
    }
    let timer = loop.scheduleTask(in: timeout) {}
    reset.whenComplete { _ in timer.cancel() }
    return timer.futureResult.recover { _ in }
  }
}

/// Winds connections down before a planned handover or a stop: `endKeepAlive`, then `drain`.
///
/// Neither phase fails. A phase completes early if the next one begins, or if the virtual IP is
/// resumed, reset or closed.
extension ClientListeners {
  /// Adds `Connection: close` to every HTTP/1 response, and completes once no client is about to
  /// reuse a connection. HTTP/1 has no other way to close one without racing with a new request.
  /// The virtual IP still accepts connections, so its clients see no pause.
  package func endKeepAlive(_ scope: DrainScope) -> EventLoopFuture<Void> {
    let deadline = loop.now + limits.drainTimeout
    let first = begin(.endingKeepAlive, scope, within: limits.drainTimeout)
    guard distribution.servers.count > 1 else { return first }
    let generation = drainGeneration
    // Repeat the phase, because a server that finished early may since have begun hashing a
    // password.
    return first.assumeIsolated().flatMap { [self] in
      guard generation == drainGeneration, loop.now < deadline else { return first }
      return begin(.endingKeepAlive, scope, within: deadline - loop.now)
    }.nonisolated()
  }

  /// Stops accepting, finishes the requests that have started, and ends streams and waits so that
  /// their clients resume them. Completes when every connection is closed.
  package func drain(_ scope: DrainScope) -> EventLoopFuture<Void> {
    begin(.draining, scope, within: limits.drainTimeout)
  }

  /// Drains all connections and stops the servers. The event loops may shut down afterward.
  package func drain(within timeout: TimeAmount) -> EventLoopFuture<Void> {
    begin(.draining, .all, within: timeout).assumeIsolated().flatMap {
      self.onAllServers { $0.stop() }
    }.map {
      self.events.stop()
      // The servers refer to the node, whose VIP driver refers to these listeners.
      self.distribution.servers = []
    }.nonisolated()
  }

  /// Serves the virtual IP as usual after an abandoned handover. Fails only in loopback mode, if
  /// the address cannot be bound again.
  package func resumeVirtualAddress() -> EventLoopFuture<Void> {
    guard !isStopping else { return loop.makeSucceededVoidFuture() }
    drainGeneration += 1
    broadcast { $0.resumeVirtualAddress() }
    let bound = virtualSockets.filter(\.isAdmitting).map { socket in
      socket.resume()
      return socket.bind(distribution)
    }
    return .andAllSucceed(bound, on: loop)
  }

  private func begin(
    _ phase: Listener.Phase, _ scope: DrainScope, within timeout: TimeAmount
  ) -> EventLoopFuture<Void> {
    if isStopping, scope == .virtualAddress { return loop.makeSucceededVoidFuture() }
    isStopping = scope == .all
    drainGeneration += 1
    let clock = DrainClock(phase, scope, within: timeout, limits, at: loop.now)
    let stopping = isStopping ? sockets : phase == .draining ? virtualSockets : []
    // Stop accepting before the servers begin, so that each waits for the last accepted
    // connections.
    let stopped = stopping.map {
      $0.stopAccepting(closes: isStopping || $0.kind != .standby, clock)
    }
    return .andAllComplete(stopped + [onAllServers { $0.begin(phase, scope, clock) }], on: loop)
  }
}

/// The connections that a drain covers.
package enum DrainScope: Sendable {
  case virtualAddress
  /// The node is stopping, so the listeners close for good.
  case all
}
