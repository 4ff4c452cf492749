internal import Glibc
internal import NIOCore

/// Sends requests through the kernel's own stack, so that stale neighbor caches count as outages.
enum ReachabilityProbe {
  private static let timeout = Duration.milliseconds(400)
  /// Without affinity, this many connections reach the same one of two backends once in 128 tries.
  private static let affinityConnections = 8

  private typealias Request = (path: ClientPath, listener: TestAddress.Listener)

  /// Returns the paths on which a new connection to every port gets a response, and from only one
  /// backend if the port has affinity.
  static func reachable(_ paths: [ClientPath]) throws -> Set<ClientPath> {
    var requests: [Request] = []
    for path in paths {
      for listener in path.target?.listeners ?? [.init(port: SharedHost.serverPort)] {
        let repeats = listener.hasAffinity && path.namespace == TestNetworkTopology.client
        requests += repeatElement(
          (path: path, listener: listener), count: repeats ? affinityConnections : 1)
      }
    }
    var (reached, backends) = (Set(paths), [ClientPath: [UInt8]]())
    for ((path, listener), response) in zip(requests, try responses(to: requests)) {
      if response == nil { reached.remove(path) }
      guard listener.hasAffinity else { continue }
      if backends[path] ?? response != response { reached.remove(path) }
      backends[path] = response
    }
    return reached
  }

  /// At the VIP, which speaks TLS, an accepted connection counts as a response.
  private static func responses(to requests: [Request]) throws -> [[UInt8]?] {
    var sockets: [Int32] = []
    defer { for socket in sockets { close(socket) } }
    for (path, listener) in requests { sockets.append(try connect(path, listener)) }
    var pending = sockets.map { pollfd(fd: $0, events: Int16(POLLOUT), revents: 0) }
    var responses = [[UInt8]?](repeating: nil, count: requests.count)
    let deadline = ContinuousClock.now + timeout
    while ContinuousClock.now < deadline, pending.contains(where: { $0.fd >= 0 }) {
      guard poll(&pending, nfds_t(pending.count), 50) > 0 else { continue }
      for (index, entry) in pending.enumerated() where entry.revents != 0 {
        let isConnected = entry.revents == POLLOUT
        if isConnected, requests[index].path.target != .vip {
          _ = send(entry.fd, "\n", 1, Int32(MSG_NOSIGNAL))
          pending[index].events = Int16(POLLIN)
          continue
        }
        var bytes = [UInt8](repeating: 0, count: 32)
        let count = recv(entry.fd, &bytes, bytes.count, 0)
        let isRefused = count < 0 && errno == ECONNREFUSED
        if isConnected || count > 0 || isRefused && requests[index].path.target == .siteSource {
          responses[index] = bytes
        }
        pending[index].fd = -1
      }
    }
    return responses
  }

  private static func connect(_ path: ClientPath, _ listener: TestAddress.Listener) throws -> Int32
  {
    let server = try SocketAddress(ipAddress: path.server, port: Int(listener.port))
    let type = listener.isUDP ? SOCK_DGRAM : SOCK_STREAM
    let flags = SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    let descriptor = try NetworkNamespace(named: path.namespace).withThread {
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
