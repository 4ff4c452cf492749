package import NIOCore
package import NIOPosix

extension ClientBootstrap {
  /// Makes `connect(host:port:)` for this host and port use `NameResolver`. NIO's own resolver has
  /// one queue per event loop, in which even IP addresses wait for a silent name server.
  package func resolving(_ host: String, port: UInt16, on loop: any EventLoop) -> Self {
    resolver(Lookup(found: NameResolver.shared.addresses(of: host, port: Int(port), on: loop)))
  }
}

private struct Lookup: Resolver, Sendable {
  let found: EventLoopFuture<[SocketAddress]>

  func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
    found.map { $0.filter { $0.protocol == .inet } }
  }

  func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
    found.map { $0.filter { $0.protocol == .inet6 } }
  }

  func cancelQueries() {}
}
