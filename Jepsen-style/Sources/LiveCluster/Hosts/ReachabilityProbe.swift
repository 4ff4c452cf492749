internal import Glibc
internal import NIOCore

/// Sends requests through the kernel's own stack, so that stale neighbor caches count as outages.
enum ReachabilityProbe {
  private static let timeout = Duration.milliseconds(400)

  /// Returns the paths on which a new connection gets a response. At the VIP, which speaks TLS, an
  /// accepted connection is enough.
  static func reachable(_ paths: [ClientPath]) throws -> Set<ClientPath> {
    var sockets: [Int32] = []
    defer { for socket in sockets { close(socket) } }
    for path in paths { sockets.append(try connect(path)) }
    var pending = sockets.map { pollfd(fd: $0, events: Int16(POLLOUT), revents: 0) }
    var (reached, byte) = (Set<ClientPath>(), UInt8(0))
    let deadline = ContinuousClock.now + timeout
    while ContinuousClock.now < deadline, pending.contains(where: { $0.fd >= 0 }) {
      guard poll(&pending, nfds_t(pending.count), 50) > 0 else { continue }
      for (index, entry) in pending.enumerated() where entry.revents != 0 {
        let isConnected = entry.revents == POLLOUT
        if isConnected, paths[index].target != .vip {
          _ = send(entry.fd, "\n", 1, Int32(MSG_NOSIGNAL))
          pending[index].events = Int16(POLLIN)
          continue
        }
        if isConnected || recv(entry.fd, &byte, 1, 0) > 0 { reached.insert(paths[index]) }
        pending[index].fd = -1
      }
    }
    return reached
  }

  private static func connect(_ path: ClientPath) throws -> Int32 {
    let server = try SocketAddress(
      ipAddress: path.server, port: Int(path.target?.port ?? SharedHost.serverPort))
    let type = path.target == .udpBalancer ? SOCK_DGRAM : SOCK_STREAM
    let flags = SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    let descriptor = try TestNetworkNamespaces.withThread(in: path.namespace) {
      socket(server.protocol.rawValue, Int32(type.rawValue | flags), 0)
    }
    guard descriptor >= 0 else { throw TextFile.failure("open a socket in", path.namespace) }
    // Close with a reset, which leaves no retransmissions and no TIME_WAIT behind.
    var reset = linger(l_onoff: 1, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &reset, socklen_t(MemoryLayout<linger>.size))
    _ = server.withSockAddr { Glibc.connect(descriptor, $0, socklen_t($1)) }
    return descriptor
  }
}
