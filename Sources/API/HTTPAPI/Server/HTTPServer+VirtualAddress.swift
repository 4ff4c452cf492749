internal import Glibc
package import NIOCore

/// Observes client connections to the virtual IP, so that the node that takes over the address can
/// prompt those clients to reconnect. Called on the server's event loop.
package protocol VIPConnectionObserver: AnyObject {
  /// Called when a client connects. A call to `closed` with the same addresses follows when it
  /// disconnects.
  func opened(local: SocketAddress, remote: SocketAddress)
  func closed(local: SocketAddress, remote: SocketAddress)
}

/// Manages the listeners on the virtual IP. In loopback mode, only one process can bind the
/// address, which ensures a single holder, so a node binds it only on acquiring the virtual IP. In
/// the other modes, nodes bind the address in advance to speed up failover.
extension HTTPServer {
  /// Listens on the virtual IP, which this node now holds. Fails with EADDRINUSE until the previous
  /// holder has released it; the caller should retry.
  package func openVirtualAddress(_ address: SocketAddress) -> EventLoopFuture<Void> {
    precondition(virtualListeners.isEmpty, "HTTPServer: the virtual address is open already")
    let listener = Listener()
    listener.isVirtual = true
    virtualListeners = [listener]
    let bound = bind(listener, to: address)
    bound.assumeIsolated().whenFailure { _ in
      self.virtualListeners.removeAll { $0 === listener }
    }
    return bound.map { _ in }
  }

  /// Synchronously closes the virtual IP's socket and resets all of its connections, so that
  /// clients reconnect to the new holder immediately (pitfall 65).
  package func closeVirtualAddress() {
    let closed = virtualListeners
    virtualListeners = []
    for listener in closed {
      listener.close()
      listener.resetConnections()
      listeners.removeAll { $0 === listener }
    }
    cancelVirtualAddressDrain()
  }

  /// Binds addresses that this node may hold later. Incoming connections are reset until
  /// `admitToVirtualAddress` is called. Completes when all addresses are bound.
  package func standBy(on addresses: [SocketAddress]) -> EventLoopFuture<Void> {
    precondition(virtualListeners.isEmpty, "HTTPServer: stands by already")
    let bound = addresses.map { address in
      let listener = Listener()
      listener.isAdmitting = false
      listener.isVirtual = true
      listener.isStandby = true
      virtualListeners.append(listener)
      return bind(listener, to: address, freeBind: true).map { _ in }
    }
    return EventLoopFuture.andAllSucceed(bound, on: loop)
  }

  /// Starts serving connections on the addresses that `standBy` bound.
  package func admitToVirtualAddress() {
    for listener in virtualListeners where !listener.isAdmitting && !isStopping {
      listener.isAdmitting = true
      listener.resume()
    }
  }

  /// Synchronously resets all connections to the virtual IP, but keeps the listeners bound for the
  /// next acquisition (pitfall 65). After a drain, they go on dropping SYNs until then.
  package func resetVirtualAddress() {
    for listener in virtualListeners {
      listener.isAdmitting = false
      listener.resetConnections()
    }
    cancelVirtualAddressDrain()
  }

  /// Whether this server accepts clients on the virtual IP. Also true while the listener that will
  /// accept them is still being bound.
  package var holdsVirtualAddress: Bool { virtualListeners.contains(where: \.isAdmitting) }
}

extension ChannelOption where Self == ChannelOptions.Types.SocketOption {
  /// Lets a socket be bound to an address that this host does not have (IP_FREEBIND of ip(7),
  /// IPV6_FREEBIND of ipv6(7)).
  static func freeBind(_ address: SocketAddress) -> Self {
    switch address.protocol {
    case .inet6: .init(level: .ipv6, name: .init(rawValue: IPV6_FREEBIND))
    case _: .init(level: .ip, name: .init(rawValue: IP_FREEBIND))
    }
  }
}
