import ClientConnections
import ClientProtocol
import Dispatch
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import HTTPAPI

@Suite("Listening for two I/O threads", .serialized)
struct ClientListenersTests {
  private final class Client {
    let socket: LoopbackClient

    init(_ address: SocketAddress, from source: SocketAddress? = nil) throws {
      socket = try LoopbackClient(address, from: source)
    }

    func put() {
      socket.send("PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx")
    }

    func status() throws -> Int? {
      guard case .data(let bytes) = socket.receive() else { return nil }
      return try ParsedResponse.all(in: bytes, toHead: false).first?.status
    }

    func isReset() -> Bool { socket.receive() == .reset }
  }

  private static let threads = MultiThreadedEventLoopGroup(numberOfThreads: 4)

  private func start() async throws -> LoopbackServer {
    var limits = Limits()
    (limits.drainTimeout, limits.drainClientTimeout) = (.seconds(60), .seconds(60))
    return try await LoopbackServer(limits, threads: Self.threads)
  }

  /// Blocks the I/O threads until the returned function is called.
  private func block(_ server: LoopbackServer) async -> () -> Void {
    let semaphore = DispatchSemaphore(value: 0)
    for worker in server.servers {
      await withCheckedContinuation { blocked in
        worker.eventLoop.execute {
          blocked.resume()
          _ = semaphore.wait(timeout: .now() + 60)
        }
      }
    }
    return { for _ in server.servers { semaphore.signal() } }
  }

  /// Returns when the accept loop has passed `count` connections to the blocked I/O threads.
  private func waitForAccepts(_ count: Int, on socket: ListeningSocket) async throws {
    while socket.unadoptedCount.load(ordering: .relaxed) < count { await Task.yield() }
    try await Array(Self.threads.makeIterator())[1].submit {}.get()
  }

  @Test("connections are spread evenly, and adopted a few at a time")
  func storm() async throws {
    let server = try await start()
    let (socket, batch) = (try await server.hold(), Limits.adoptionBatch)
    let unblock = await block(server)
    let clients = try (0..<6 * batch).map { _ in try Client(socket.address) }
    try await waitForAccepts(clients.count, on: socket)
    let worker = server.servers[0]
    let adoptedAtOnce = worker.eventLoop.submit { worker.value.connectionCount }
    unblock()
    #expect(try await adoptedAtOnce.get() == batch)
    for client in clients { client.put() }
    #expect(try clients.allSatisfy { try $0.status() == 200 })
    #expect(try await server.collect(\.connectionCount) == [3 * batch, 3 * batch])
    try await server.drain()
    #expect(server.group.count(of: .regular) == 0 && !socket.hasConnections)
  }

  @Test("an address that floods busy I/O threads neither shuts out nor delays another")
  func flood() async throws {
    var limits = Limits()
    (limits.connections, limits.reservedConnections, limits.lingeringConnections) = (128, 16, 0)
    let server = try await LoopbackServer(limits, threads: Self.threads)
    let socket = try await server.hold()
    let unblock = await block(server)
    let flood = try (0..<150).map { _ in try Client(socket.address) }
    let other = try Client(socket.address, from: SocketAddress(ipAddress: "127.0.0.2", port: 0))
    other.socket.send("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
    // Two slots in each half of the reserve are kept from the flood.
    try await waitForAccepts(128 + 12 + 1, on: socket)
    let next = server.servers.map { worker in
      worker.eventLoop.submit {
        var queue = worker.value.unadopted
        return (0..<2).compactMap { _ in queue.popFirst()?.account.id }
      }
    }
    unblock()
    var soonest: [ClientUsage.ID] = []
    for ids in next { soonest += try await ids.get() }
    #expect(soonest.contains(.address("127.0.0.2")))
    #expect(try other.status() == 200)
    _ = consume flood
    _ = consume other
    try await server.drain()
    #expect(server.group.accounts.usage.allSatisfy { $0.connections == 0 })
  }

  @Test("a drain serves connections that are accepted but not adopted", arguments: [true, false])
  func drainsUnadopted(isStandby: Bool) async throws {
    let server = try await start()
    let socket = try await server.hold(isStandby: isStandby)
    let unblock = await block(server)
    let clients = try (0..<6 * Limits.adoptionBatch).map { _ in try Client(socket.address) }
    for client in clients { client.put() }
    let drained = try await server.run(awaitsServers: false) { $0.drain(.virtualAddress) }
    unblock()
    try await drained.get()
    try await server.resetVirtualAddress()
    #expect(try clients.allSatisfy { try $0.status() == 200 })
    try await server.drain()
  }

  @Test(
    "a release completes and ends service while I/O threads are busy", arguments: [true, false])
  func releaseWhileBusy(isStandby: Bool) async throws {
    let server = try await start()
    let socket = try await server.hold(isStandby: isStandby)
    let adopted = try Client(socket.address)
    adopted.put()
    #expect(try adopted.status() == 200)
    let unblock = await block(server)
    let unadopted = try Client(socket.address)
    try await waitForAccepts(1, on: socket)
    try await server.run(awaitsServers: false) {
      isStandby ? $0.resetVirtualAddress(within: .milliseconds(1)) : $0.closeVirtualAddress()
    }.get()
    // Holding the address again does not revive the old connections.
    try await server.run(awaitsServers: false) { $0.admitToVirtualAddress() }
    if !isStandby { #expect(throws: IOError.self) { _ = try Client(socket.address) } }
    for client in [adopted, unadopted] { client.put() }
    unblock()
    #expect(adopted.isReset() && unadopted.isReset())
    try await server.drain()
    #expect(server.group.count(of: .regular) == 0)
  }

  @Test("a reset completes only when its connections are closed")
  func awaitsResets() async throws {
    let server = try await start()
    let socket = try await server.hold()
    let unblock = await block(server)
    let client = try Client(socket.address)
    try await waitForAccepts(1, on: socket)
    let remained = try await server.run(awaitsServers: false) {
      $0.resetVirtualAddress(within: .seconds(60)).map { socket.hasConnections }
    }
    unblock()
    #expect(try await !remained.get() && client.isReset())
    try await server.drain()
  }

  @Test("the connection limit is per node, and is logged once")
  func limit() async throws {
    var limits = Limits()
    limits.connections = 1
    let warnings = Mutex<[String]>([])
    let server = try await LoopbackServer(limits, threads: Self.threads) { text in
      warnings.withLock { $0.append(text) }
    }
    let address = try await server.listen()
    let clients = try (0..<4).map { _ in try Client(address) }
    for client in clients.dropLast() { client.put() }
    clients[3].socket.send("GET /v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n")
    #expect(try clients.map { try $0.status() } == [200, 503, 503, 200])
    let logged = warnings.withLock { $0 }
    #expect(logged.map { $0.contains("LimitNOFILE") } == [true])
    try await server.drain()
  }
}
