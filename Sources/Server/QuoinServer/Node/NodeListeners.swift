import HTTPAPI
import Logging
import NIOCore
import NetworkTypes
import PeerSockets

/// Binds a node's peer listener, then its client listener.
enum NodeListeners {
  /// Fails with a `StartError` that names the setting whose address cannot be bound.
  static func start(
    _ hub: PeerConnectionManager, _ listeners: ClientListeners, _ configuration: NodeConfiguration,
    on loop: any EventLoop, log: Logger
  ) -> EventLoopFuture<Void> {
    let (peer, client) = (configuration.peer, configuration.client)
    guard let peerAddress = PeerAddress(peer.description) else {
      return loop.makeFailedFuture(StartError.badAddress("listen.peer", peer))
    }
    hub.connectionRejection = OwnerCheck(configuration)?.rejection
    let peers = hub.listen(on: peerAddress).flatMapErrorThrowing {
      throw StartError.bind("listen.peer", peer, $0)
    }
    return peers.assumeIsolated().flatMap { bound -> EventLoopFuture<SocketAddress> in
      warn("listen.peer", peer, at: bound, log)
      do {
        let address = try SocketAddress.makeAddressResolvingHost(client.host, port: client.port)
        return listeners.listen(on: address).flatMapErrorThrowing {
          throw StartError.bind("listen.client", client, $0)
        }
      } catch {
        return loop.makeFailedFuture(StartError.badAddress("listen.client", client))
      }
    }.map { bound in
      warn("listen.client", client, at: bound, log)
      listeners.start()
    }.nonisolated()
  }

  /// Logs a warning if a listener's host name resolved to a loopback address, which other hosts
  /// cannot reach. OS installers often add such a mapping to /etc/hosts.
  private static func warn(
    _ key: String, _ endpoint: ListenAddress, at bound: SocketAddress?, _ log: Logger
  ) {
    guard let hint = loopbackHint(endpoint, at: bound?.ipAddress.flatMap { IPAddress($0) }) else {
      return
    }
    log.warning("\(key): \(hint)")
  }

  /// A warning if a host name other than localhost resolved to a loopback address.
  static func loopbackHint(_ endpoint: ListenAddress, at address: IPAddress?) -> String? {
    guard let address, address.isLoopback, IPAddress(endpoint.host) == nil,
      !endpoint.host.contains("localhost")
    else { return nil }
    return
      "\(endpoint.host) resolves to \(address) on this machine, which other machines cannot "
      + "reach: use its network address, or correct /etc/hosts"
  }
}
