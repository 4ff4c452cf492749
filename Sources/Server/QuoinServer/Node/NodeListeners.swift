import Glibc
import HTTPAPI
import LinuxNetwork
import Logging
import NIOCore
import NameResolution
import NetworkTypes
import PeerSockets

/// Binds a node's peer listeners, then its client listeners.
enum NodeListeners {
  /// Fails with a `StartError` that names the setting whose address cannot be bound.
  static func start(
    _ hub: PeerConnectionManager, _ listeners: ClientListeners, _ configuration: NodeConfiguration,
    on loop: any EventLoop, log: Logger
  ) -> EventLoopFuture<Void> {
    func bind(
      _ key: String, _ endpoint: ListenAddress,
      with listen: @escaping (SocketAddress, _ freely: Bool) -> EventLoopFuture<SocketAddress>
    ) -> EventLoopFuture<Void> {
      addresses(of: endpoint, except: configuration.virtualAddress.hosts, on: loop).assumeIsolated()
        .flatMap { addresses in
          let hints = addresses.map { loopbackHint(endpoint, at: IPAddress($0)) }
          if !hints.contains(nil), let hint = hints[0] { log.warning("\(key): \(hint)") }
          // One of several addresses may come later, as by SLAAC.
          let bound = addresses.map { listen($0, addresses.count > 1) }
          return EventLoopFuture.whenAllComplete(bound, on: loop).flatMapThrowing(requireListening)
        }.nonisolated().flatMapErrorThrowing { throw StartError.bind(key, endpoint, $0) }
    }
    hub.connectionRejection = OwnerCheck(configuration)?.rejection
    return bind("listen.peer", configuration.peer, with: hub.listen).assumeIsolated().flatMap {
      bind("listen.client", configuration.client, with: listeners.listen)
    }.map { listeners.start() }.nonisolated()
  }

  /// Tolerates addresses of a disabled IP version, and link-local ones without an interface, unless
  /// there are no others.
  @Sendable private static func requireListening(_ results: [Result<SocketAddress, any Error>])
    throws
  {
    var skipped = 0
    for case .failure(let error) in results {
      skipped += 1
      guard [EAFNOSUPPORT, EINVAL].contains((error as? IOError)?.errnoCode), skipped < results.count
      else { throw error }
    }
  }

  /// Every address of a name, or both wildcards for `[::]`. Never empty.
  private static func addresses(
    of endpoint: ListenAddress, except vips: [String], on loop: any EventLoop
  ) -> EventLoopFuture<[SocketAddress]> {
    if let literal = IPAddress(endpoint.host) {
      let isDual = literal.isUnspecified && literal.family == .v6
      return loop.makeCompletedFuture {
        try ([endpoint.host] + (isDual ? ["0.0.0.0"] : [])).map {
          try SocketAddress(ipAddress: $0, port: endpoint.port)
        }
      }
    }
    @Sendable func lookUp(timeout: TimeAmount?) -> EventLoopFuture<[SocketAddress]> {
      NameResolver.shared
        .addresses(of: endpoint.host, port: endpoint.port, on: loop, timeout: timeout)
        .flatMapThrowing { found in
          let own = found.count > 1 ? found.filter { !vips.contains($0.ipAddress ?? "") } : found
          let isUsable = own.compactMap { IPAddress($0) }.contains {
            $0.isLoopback || $0.isUnspecified || HostInterface.isAssigned($0)
          }
          // bind(2) decides about a single address, which ip_nonlocal_bind may allow.
          guard isUsable || own.count == 1 && timeout == nil else {
            throw IOError(errnoCode: EADDRNOTAVAIL, reason: "bind")
          }
          return own
        }
    }
    NameResolver.shared.keep(endpoint.host)
    // If the machine has moved, its saved addresses are of no use.
    return lookUp(timeout: .seconds(1)).flatMapError { error in
      error is IOError ? lookUp(timeout: nil) : loop.makeFailedFuture(error)
    }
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

extension IPAddress {
  fileprivate init?(_ address: SocketAddress) { self.init(address.ipAddress ?? "") }
}
