internal import Determinism
internal import Glibc
internal import ProcessSupport

/// Clients that stay connected to one address until the server side closes or resets the
/// connection.
package struct LongLivedClients {
  private struct Client {
    let socket: Int32
    let behavior: ClientDisconnect.ClientBehavior
  }

  /// The time between two writes of a writing client, in nanoseconds.
  private static let interval: UInt64 = 5_000_000
  private static let request = Array(
    "PUT /v1/kv/open HTTP/1.1\r\nHost: quoin\r\nContent-Length: 1\r\n\r\nx".utf8)

  private var clients: [Client] = []
  private var nextWriteTime = BootClock.now().nanoseconds

  /// Connects all clients.
  package init(host: String, port: UInt16, idle: Int, writing: Int) throws(HarnessError) {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    guard inet_pton(AF_INET, host, &address.sin_addr) == 1 else {
      throw HarnessError("\(host) is no IPv4 address")
    }
    for number in 0..<(idle + writing) {
      let kind = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
      let socket = Glibc.socket(AF_INET, kind, 0)
      var timeout = timeval(tv_sec: 2, tv_usec: 0)
      setsockopt(
        socket, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
      let code = withUnsafePointer(to: &address) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          connect(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
        }
      }
      guard code == 0 else { throw TextFile.failure("connect", "\(host):\(port)") }
      clients.append(Client(socket: socket, behavior: number < idle ? .idle : .writing))
    }
  }

  package var allDisconnected: Bool { clients.isEmpty }

  /// Polls the sockets for at most `interval`, and returns the disconnects detected since the
  /// previous call.
  package mutating func step() -> [ClientDisconnect] {
    var now = BootClock.now().nanoseconds
    if now >= nextWriteTime {
      for client in clients where client.behavior == .writing {
        // Ignore send errors, because the poll(2) call below detects broken connections.
        _ = send(
          client.socket, Self.request, Self.request.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
      }
      nextWriteTime = now + Self.interval
    }
    var pollDescriptors = clients.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
    let wait = Int32((nextWriteTime - now) / 1_000_000 + 1)
    guard poll(&pollDescriptors, nfds_t(pollDescriptors.count), wait) > 0 else { return [] }
    now = BootClock.now().nanoseconds
    var finished: [ClientDisconnect] = []
    var remaining: [Client] = []
    for (client, pollDescriptor) in zip(clients, pollDescriptors) {
      guard pollDescriptor.revents != 0, let cause = Self.read(client.socket) else {
        remaining.append(client)
        continue
      }
      close(client.socket)
      finished.append(ClientDisconnect(client.behavior, at: now, cause))
    }
    clients = remaining
    return finished
  }

  /// Drains the socket. Returns why the connection closed, or nil if it is still open.
  private static func read(_ socket: Int32) -> ClientDisconnect.Cause? {
    var buffer = [UInt8](repeating: 0, count: 4096)
    while true {
      let count = recv(socket, &buffer, buffer.count, Int32(MSG_DONTWAIT))
      if count == 0 { return .closed }
      if count < 0 { return errno == EAGAIN || errno == EINTR ? nil : .reset }
    }
  }
}
