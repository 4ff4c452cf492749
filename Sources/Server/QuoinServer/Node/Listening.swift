import HTTPAPI
import Logging
import NIOCore
import NetworkTypes
import PeerSockets

/// Opens the doors of a node: first that for members, then that for clients.
enum Listening {
  /// Fails with `StartFault`, which names the key of the address that cannot be bound.
  static func start(
    _ hub: PeerHub, _ server: HTTPServer, _ configuration: NodeConfiguration,
    on loop: any EventLoop, log: Logger
  ) -> EventLoopFuture<Void> {
    let (peer, client) = (configuration.peer, configuration.client)
    guard let peerAddress = PeerAddress(peer.description) else {
      return loop.makeFailedFuture(StartFault.badAddress("listen.peer", peer))
    }
    let peers = hub.listen(on: peerAddress).flatMapErrorThrowing {
      throw StartFault.bind("listen.peer", peer, $0)
    }
    return peers.assumeIsolated().flatMap { bound -> EventLoopFuture<SocketAddress> in
      warn("listen.peer", peer, at: bound, log)
      do {
        let address = try SocketAddress.makeAddressResolvingHost(client.host, port: client.port)
        return server.listen(on: address).flatMapErrorThrowing {
          throw StartFault.bind("listen.client", client, $0)
        }
      } catch {
        return loop.makeFailedFuture(StartFault.badAddress("listen.client", client))
      }
    }.map { bound in
      warn("listen.client", client, at: bound, log)
      server.start()
    }.nonisolated()
  }

  /// Installers give a machine's own name a loopback address (/etc/hosts): whoever listens at that
  /// name is reached from this machine alone, and the others hear "connection refused".
  private static func warn(
    _ key: String, _ endpoint: Endpoint, at bound: SocketAddress?, _ log: Logger
  ) {
    guard let words = loopbackHint(endpoint, at: bound?.ipAddress.flatMap { IPAddress($0) }) else {
      return
    }
    log.warning("\(key): \(words)")
  }

  /// What is wrong with a name that led there; nil when nothing is.
  static func loopbackHint(_ endpoint: Endpoint, at address: IPAddress?) -> String? {
    guard let address, address.isLoopback, IPAddress(endpoint.host) == nil,
      !endpoint.host.contains("localhost")
    else { return nil }
    return
      "\(endpoint.host) resolves to \(address) on this machine, which other machines cannot "
      + "reach: use its network address, or correct /etc/hosts"
  }
}
