import Glibc
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("Draining real sockets", .serialized)
struct SocketDrainTests {
  private static let put = "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx"
  private static let hasIPv6 =
    (try? System.enumerateDevices().contains { $0.address?.ipAddress == "::1" }) == true
  private let server: LoopbackServer

  init() async throws {
    var limits = Limits()
    (limits.drainTimeout, limits.drainClientTimeout) = (.seconds(60), .seconds(60))
    limits.longIdleTicks = 120
    server = try await LoopbackServer(limits)
  }

  private func hold(_ host: String, isStandby: Bool = true) async throws -> SocketAddress {
    try await server.hold(host, isStandby: isStandby).address
  }

  private func expectFinalResponse(_ client: borrowing LoopbackClient) throws {
    let (bytes, ending) = client.receiveAll()
    #expect(try ParsedResponse.all(in: bytes, toHead: false).map(\.status) == [200])
    #expect(ending == .closed)
  }

  @Test(
    "until it resumes, a drained address drops SYNs, or refuses them in loopback mode",
    arguments: ["127.0.0.1"], [true, false])
  func stopsAccepting(host: String, isStandby: Bool) async throws {
    let address = try await hold(host, isStandby: isStandby)
    try await server.run { $0.drain(.virtualAddress) }.get()
    let error = #expect(throws: IOError.self) {
      _ = try LoopbackClient(address, timeout: isStandby ? .milliseconds(50) : .seconds(5))
    }
    #expect(error?.errnoCode == (isStandby ? EINPROGRESS : ECONNREFUSED))
    try await server.run { $0.resumeVirtualAddress() }.get()
    let client = try LoopbackClient(address)
    client.send(Self.put)
    client.closeOutput()
    try expectFinalResponse(client)
    try await server.drain()
  }

  @Test("a half-open connection is served", arguments: ["127.0.0.1"], [true, false])
  func halfOpen(host: String, isStandby: Bool) async throws {
    let address = try await hold(host, isStandby: isStandby)
    // The kernel then keeps a connection half open until its first data arrives.
    try await server.run {
      $0.virtualSockets.first?.withSocket { socket in
        var seconds: Int32 = 60
        setsockopt(socket.descriptor, Int32(IPPROTO_TCP), TCP_DEFER_ACCEPT, &seconds, 4)
      }
    }
    #expect(HalfOpenConnections.exist(at: address) == false)
    let client = try LoopbackClient(address)
    #expect(HalfOpenConnections.exist(at: address) == true)
    let other = try SocketAddress(ipAddress: "127.0.0.2", port: address.port ?? 0)
    #expect(HalfOpenConnections.exist(at: other) == false)
    let drained = try await server.run { $0.drain(.virtualAddress) }
    client.send(Self.put)
    try await drained.get()
    try await server.resetVirtualAddress()
    try expectFinalResponse(client)
    try await server.drain()
  }

  @Test("input after the last request causes no reset")
  func unreadInput() async throws {
    let client = try LoopbackClient(try await hold("127.0.0.1"))
    let drained = try await server.run { $0.drain(.virtualAddress) }
    client.send(Self.put + String(repeating: "x", count: 30_000))
    try await drained.get()
    try expectFinalResponse(client)
    try await server.drain()
  }

  @Test(
    "a drained IPv6 address stops accepting", .enabled(if: hasIPv6, "needs the address ::1"),
    arguments: [true, false])
  func stopsAcceptingOverIPv6(isStandby: Bool) async throws {
    try await stopsAccepting(host: "::1", isStandby: isStandby)
  }

  @Test(
    "a half-open IPv6 connection is served", .enabled(if: hasIPv6, "needs the address ::1"),
    arguments: [true, false])
  func halfOpenOverIPv6(isStandby: Bool) async throws {
    try await halfOpen(host: "::1", isStandby: isStandby)
  }
}
