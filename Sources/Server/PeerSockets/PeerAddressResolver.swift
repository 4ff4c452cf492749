internal import Glibc
internal import NIOCore
internal import NIOPosix

/// Resolves a peer's address, off the event loop if DNS is needed.
///
/// Each link runs one lookup at a time and waits for it: getaddrinfo(3) cannot be canceled, and
/// threads must not pile up on a dead name server.
enum PeerAddressResolver {
  struct ResolutionError: Error, CustomStringConvertible {
    let description: String
  }

  static func addresses(
    of peer: PeerAddress, on eventLoop: any EventLoop
  ) -> EventLoopFuture<[SocketAddress]> {
    if let literal = try? SocketAddress(ipAddress: peer.host, port: peer.port) {
      return eventLoop.makeSucceededFuture([literal])
    }
    return NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) { try resolve(peer) }
  }

  private static func resolve(_ peer: PeerAddress) throws(ResolutionError) -> [SocketAddress] {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    hints.ai_protocol = Int32(IPPROTO_TCP)
    var list: UnsafeMutablePointer<addrinfo>?
    let code = getaddrinfo(peer.host, String(peer.port), &hints, &list)
    guard code == 0 else {
      throw ResolutionError(description: "\(peer.host): \(String(cString: gai_strerror(code)))")
    }
    defer { freeaddrinfo(list) }
    var found: [SocketAddress] = []
    var node = list
    while let info = node?.pointee, found.count < Limits.addresses {
      if let address = socketAddress(info) { found.append(address) }
      node = info.ai_next
    }
    guard !found.isEmpty else {
      throw ResolutionError(description: "\(peer.host): the name does not resolve")
    }
    return found
  }

  private static func socketAddress(_ info: addrinfo) -> SocketAddress? {
    guard let raw = info.ai_addr else { return nil }
    switch info.ai_family {
    case AF_INET:
      return raw.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { SocketAddress($0.pointee) }
    case AF_INET6:
      return raw.withMemoryRebound(to: sockaddr_in6.self, capacity: 1) { SocketAddress($0.pointee) }
    default: return nil
    }
  }
}
