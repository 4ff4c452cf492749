import ClientProtocol
import Glibc
import NIOCore
import NIOPosix
import RaftTypes
import Synchronization

@testable import HTTPAPI

/// A server on a real loopback socket. By default its fake node replies immediately.
final class LoopbackServer: Sendable {
  private let loop: any EventLoop
  private let server: NIOLoopBound<HTTPServer>
  private let node: NIOLoopBound<FakeNode>

  init(_ limits: Limits = Limits(), response: ClientReply.Body? = .put(41)) async throws {
    loop = MultiThreadedEventLoopGroup.singleton.next()
    let loop = loop
    (server, node) = try await loop.submit {
      let node = FakeNode()
      node.response = response
      let server = HTTPServer(on: loop, port: node, limits: limits)
      server.start()
      return (NIOLoopBound(server, eventLoop: loop), NIOLoopBound(node, eventLoop: loop))
    }.get()
  }

  func listen() async throws -> SocketAddress {
    let server = server
    let any = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
    return try await loop.flatSubmit { server.value.listen(on: any) }.get()
  }

  func openVirtualAddress(_ address: SocketAddress) async throws {
    let server = server
    try await loop.flatSubmit { server.value.openVirtualAddress(address) }.get()
  }

  func closeVirtualAddress() async throws {
    let server = server
    try await loop.submit { server.value.closeVirtualAddress() }.get()
  }

  /// Opens and closes the VIP listener within one event-loop iteration.
  func openAndCloseVirtualAddress(_ address: SocketAddress) async throws {
    let server = server
    try await loop.flatSubmit {
      let opened = server.value.openVirtualAddress(address)
      server.value.closeVirtualAddress()
      return opened
    }.get()
  }

  /// Listens in advance on an address that this host need not have.
  func standBy(on address: SocketAddress, watcher: RecordingConnectionWatcher? = nil) async throws {
    let server = server
    try await loop.flatSubmit {
      server.value.vipConnectionObserver = watcher
      return server.value.standBy(on: [address])
    }.get()
  }

  func admitToVirtualAddress() async throws {
    let server = server
    try await loop.submit { server.value.admitToVirtualAddress() }.get()
  }

  func resetVirtualAddress() async throws {
    let server = server
    try await loop.submit { server.value.resetVirtualAddress() }.get()
  }

  func run<Value: Sendable>(_ body: @escaping @Sendable (HTTPServer) throws -> Value) async throws
    -> Value
  {
    try await loop.submit { [server] in try body(server.value) }.get()
  }

  func drain() async throws {
    let server = server
    try await loop.flatSubmit { server.value.drain(within: .milliseconds(50)) }.get()
  }

  /// Waits for `count` calls, then replies in reverse order within one event-loop iteration.
  func replyBackwards(to count: Int, _ body: ClientReply.Body) async throws {
    let node = node
    while try await loop.submit({ node.value.pendingCalls.count < count }).get() {
      await Task.yield()
    }
    try await loop.submit {
      for index in (0..<count).reversed() { node.value.reply(body, to: index) }
    }.get()
  }

  /// The number of active snapshot downloads, and the bytes buffered for requests and responses.
  var load: (downloads: Int, heldBytes: Int) {
    get async throws {
      let server = server
      return try await loop.submit {
        (server.value.metrics.downloads, server.value.metrics.bufferedBytes)
      }.get()
    }
  }

  var connectionCount: Int {
    get async throws {
      let server = server
      return try await loop.submit { server.value.connectionCount }.get()
    }
  }
}

/// Records the remote ports of connections opened and closed on the VIP.
final class RecordingConnectionWatcher: VIPConnectionObserver, Sendable {
  private let ports = Mutex<(opened: [Int?], closed: [Int?])>(([], []))

  var opened: [Int?] { ports.withLock { $0.opened } }
  var closed: [Int?] { ports.withLock { $0.closed } }

  func opened(local: SocketAddress, remote: SocketAddress) {
    ports.withLock { $0.opened.append(remote.port) }
  }

  func closed(local: SocketAddress, remote: SocketAddress) {
    ports.withLock { $0.closed.append(remote.port) }
  }
}

/// A client's blocking socket; every wait is bounded by five seconds.
struct LoopbackClient: ~Copyable {
  private let descriptor: Int32

  enum ReceiveResult: Equatable {
    case closed
    case reset
    case timedOut
    case data([UInt8])
  }

  init(_ address: SocketAddress, receiveBuffer: Int32? = nil, timeout: TimeAmount = .seconds(5))
    throws
  {
    descriptor = socket(Int32(address.protocol.rawValue), Int32(SOCK_STREAM.rawValue), 0)
    let microseconds = Int(timeout.nanoseconds / 1000)
    var timeout = timeval(tv_sec: microseconds / 1_000_000, tv_usec: microseconds % 1_000_000)
    let length = socklen_t(MemoryLayout<timeval>.size)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, length)
    setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, length)
    if var size = receiveBuffer {
      setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &size, socklen_t(MemoryLayout<Int32>.size))
    }
    let descriptor = descriptor
    let result = address.withSockAddr { connect(descriptor, $0, socklen_t($1)) }
    guard result == 0 else { throw IOError(errnoCode: errno, reason: "connect") }
  }

  deinit { close(descriptor) }

  /// Returns false if not all bytes could be sent.
  @discardableResult
  func send(_ text: String) -> Bool {
    let bytes = Array(text.utf8)
    return Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count
  }

  func closeOutput() { shutdown(descriptor, Int32(SHUT_WR)) }

  func receive() -> ReceiveResult {
    var bytes = [UInt8](repeating: 0, count: 64 << 10)
    let count = recv(descriptor, &bytes, bytes.count, 0)
    if count > 0 { return .data(Array(bytes.prefix(count))) }
    if count == 0 { return .closed }
    return errno == ECONNRESET ? .reset : .timedOut
  }

  /// Reads until close, reset or timeout, and returns the bytes and which of these occurred.
  func receiveAll() -> (bytes: [UInt8], ending: ReceiveResult) {
    var bytes: [UInt8] = []
    while true {
      switch receive() {
      case .data(let more): bytes += more
      case .closed: return (bytes, .closed)
      case .reset: return (bytes, .reset)
      case .timedOut: return (bytes, .timedOut)
      }
    }
  }
}
