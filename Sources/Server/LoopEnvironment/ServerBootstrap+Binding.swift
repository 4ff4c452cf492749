internal import Glibc
package import NIOCore
package import NIOPosix

extension ServerBootstrap {
  /// Binds an address whether or not this host has it now (IP_FREEBIND of ip(7)). An IPv6 wildcard
  /// then leaves IPv4 to another socket.
  package func bindFreely(to address: SocketAddress) -> EventLoopFuture<any Channel> {
    let options: [ChannelOptions.Types.SocketOption] =
      address.protocol == .inet6
      ? [
        .init(level: .ipv6, name: .init(rawValue: IPV6_FREEBIND)),
        .init(level: .ipv6, name: .ipv6_v6only),
      ] : [.init(level: .ip, name: .init(rawValue: IP_FREEBIND))]
    return options.reduce(self) { $0.serverChannelOption($1, value: 1) }.bind(to: address)
  }
}
