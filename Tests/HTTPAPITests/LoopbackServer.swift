import ClientProtocol
import Glibc
import NIOCore
import NIOPosix
import RaftTypes
import Synchronization

@testable import HTTPAPI

/// Servers behind a real loopback socket, with a thread for each role. By default their fake nodes
/// reply immediately.
final class LoopbackServer: Sendable {
  private static let sharedThreads = MultiThreadedEventLoopGroup(numberOfThreads: 3)

  let group: HTTPServerGroup
  let servers: [NIOLoopBound<HTTPServer>]
  let listeners: NIOLoopBound<ClientListeners>
  /// The first server's node.
  private let node: NIOLoopBound<FakeNode>
  private var loop: any EventLoop { node.eventLoop }

  /// - Parameter threads: The replica's loop, the accept loop, and one loop for each server.
  init(
    _ limits: Limits = Limits(), response: ClientReply.Body? = .put(41),
    threads: MultiThreadedEventLoopGroup = sharedThreads,
    warn: @escaping @Sendable (String) -> Void = { _ in }
  ) async throws {
    let (loops, group) = (Array(threads.makeIterator()), HTTPServerGroup(limits: limits))
    var workers: [(NIOLoopBound<HTTPServer>, NIOLoopBound<FakeNode>)] = []
    for loop in loops.dropFirst(2) {
      let worker = loop.submit {
        let node = FakeNode()
        node.response = response
        let server = HTTPServer(on: loop, port: node, group: group)
        return (NIOLoopBound(server, eventLoop: loop), NIOLoopBound(node, eventLoop: loop))
      }
      workers.append(try await worker.get())
    }
    let servers = workers.map(\.0)
    (self.group, self.servers, node) = (group, servers, workers[0].1)
    listeners = try await loops[0].submit {
      let listeners = ClientListeners(on: loops[0], acceptor: loops[1], group: group, warn: warn)
      listeners.attach(servers)
      listeners.start()
      return NIOLoopBound(listeners, eventLoop: loops[0])
    }.get()
  }

  func listen() async throws -> SocketAddress {
    try await run { $0.listen(on: try SocketAddress(ipAddress: "127.0.0.1", port: 0)) }.get()
  }

  func openVirtualAddress(_ address: SocketAddress) async throws {
    try await run { $0.openVirtualAddress(address) }.get()
  }

  func closeVirtualAddress() async throws { try await run { $0.closeVirtualAddress() }.get() }

  /// Opens and closes the VIP listener within one event-loop iteration.
  func openAndCloseVirtualAddress(_ address: SocketAddress) async throws {
    try await run { listeners in
      let opened = listeners.openVirtualAddress(address)
      return listeners.closeVirtualAddress().flatMap { opened }
    }.get()
  }

  /// Listens in advance on an address that this host need not have.
  func standBy(on address: SocketAddress, watcher: RecordingConnectionWatcher? = nil) async throws {
    try await run { listeners in
      listeners.vipConnectionObserver = watcher
      return listeners.standBy(on: [address])
    }.get()
  }

  func admitToVirtualAddress() async throws { try await run { $0.admitToVirtualAddress() } }

  func resetVirtualAddress() async throws {
    try await run { $0.resetVirtualAddress(within: .seconds(60)) }.get()
  }

  /// Serves a VIP on a free port, and returns its socket.
  func hold(_ host: String = "127.0.0.1", isStandby: Bool = true) async throws -> ListeningSocket {
    let any = try SocketAddress(ipAddress: host, port: 0)
    if isStandby {
      try await standBy(on: any)
      try await admitToVirtualAddress()
    } else {
      try await openVirtualAddress(any)
    }
    return try await run { $0.virtualSockets[0] }
  }

  /// - Parameter awaitsServers: Whether to wait until the servers have received what `body` sent.
  func run<Value: Sendable>(
    awaitsServers: Bool = true, _ body: @escaping @Sendable (ClientListeners) throws -> Value
  ) async throws -> Value {
    let value = try await listeners.eventLoop.submit { try body(self.listeners.value) }.get()
    if awaitsServers { _ = try await collect(\.connectionCount) }
    return value
  }

  func collect<Value: Sendable>(_ body: @escaping @Sendable (HTTPServer) -> Value) async throws
    -> [Value]
  {
    let values = servers.map { server in server.eventLoop.submit { body(server.value) } }
    return try await EventLoopFuture.whenAllSucceed(values, on: loop).get()
  }

  func drain() async throws { try await run { $0.drain(within: .milliseconds(50)) }.get() }

  func waitForDisconnects(_ count: Int) async throws {
    while try await collect({ Int($0.metrics.connectionsAccepted) - $0.connectionCount })
      .reduce(0, +) < count
    {
      await Task.yield()
    }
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
    get async throws { try await collect { ($0.metrics.downloads, $0.metrics.bufferedBytes) }[0] }
  }

  var connectionCount: Int {
    get async throws { try await collect(\.connectionCount).reduce(0, +) }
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
