import AdminSupport
import Glibc
import NIOCore
import NetworkTypes

/// Reserves a free TCP port on 127.0.0.1 by binding it. While this object exists, the kernel does
/// not pick the port for other sockets. A node can still listen on the port, because both sockets
/// set SO_REUSEADDR and the reserving socket never listens.
final class LoopbackPortReservation: Sendable {
  let address: HostPort
  private let descriptor: Int32

  init() throws {
    let any = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
    guard case .v4(let loopback) = any else { preconditionFailure("127.0.0.1 is IPv4") }
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    var yes: Int32 = 1
    var bound = loopback.address
    var length = socklen_t(MemoryLayout.size(ofValue: bound))
    let isBound =
      descriptor >= 0
      && setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(Int32.bitWidth / 8)) == 0
      && any.withSockAddr { bind(descriptor, $0, socklen_t($1)) } == 0
      && withUnsafeMutablePointer(to: &bound) { bound in
        bound.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          getsockname(descriptor, $0, &length)
        }
      } == 0
    guard isBound, let port = SocketAddress(bound).port else {
      let cause = String(cString: strerror(errno))
      if descriptor >= 0 { close(descriptor) }
      throw CommandFailure("cannot bind a port on 127.0.0.1: \(cause)")
    }
    self.descriptor = descriptor
    address = HostPort(host: "127.0.0.1", port: UInt16(port))
  }

  deinit { close(descriptor) }
}
