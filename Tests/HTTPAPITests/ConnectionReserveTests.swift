import ClientConnections
import ClientServices
import LoopEnvironment
import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPAPI

@Suite("At the connection limit")
struct ConnectionReserveTests {
  private let regular: EmbeddedHTTPConnection

  init() throws {
    var limits = Limits()
    (limits.connections, limits.reservedConnections) = (1, 2)
    regular = try EmbeddedHTTPConnection(FakeNode(), limits)
  }

  private func status(_ http: EmbeddedHTTPConnection, _ path: String) throws -> Int {
    try http.request("GET", path)
    return try http.response().status
  }

  @Test("a probe is served, and any other request ends the connection", arguments: [true, false])
  func probes(isLocal: Bool) throws {
    let http = try regular.openAnother(isLocal: isLocal)
    for path in ["/livez", "/readyz", "/metrics"] { #expect(try status(http, path) == 200) }
    try http.request("PUT", "/v1/kv/a", body: [1])
    let response = try http.response()
    #expect(response.status == 503 && response.text.contains("connection limit"))
    #expect(response.headers["connection"] == "close" && http.node.pendingCalls.isEmpty)
  }

  @Test("the reserve names only routes that exist")
  func routes() {
    let named = ClientConnection.probeRoutes.union(ClientConnection.statusRoutes)
    #expect(named.subtracting(Routes.table.map(\.name)).isEmpty)
  }

  @Test("remote clients get no status, and cannot use the local part of the reserve")
  func localPart() throws {
    let remote = try regular.openAnother()
    #expect(try status(remote, "/livez") == 200)
    #expect(try status(regular.openAnother(), "/livez") == 503)
    #expect(try status(regular.openAnother(isLocal: true), "/v1/status") == 200)
    #expect(try status(remote, "/v1/status") == 503)
  }

  @Test("a silent connection yields to a probe, and an idle one closes soon")
  func eviction() throws {
    let (silent, probe) = (try regular.openAnother(), try regular.openAnother())
    #expect(try status(probe, "/livez") == 200 && !silent.isOpen)
    regular.advance(ticks: Limits().lingerTicks)
    #expect(!probe.isOpen && regular.isOpen)
    #expect([.reserve, .rejected].map(regular.server.group.count) == [0, 0])
  }

  @Test("a connection is not evicted for the time that its TLS handshake was queued")
  func queuedHandshake() throws {
    let tls = BackloggedTLS()
    regular.server.security = tls
    let late = try regular.openAnother()
    try late.send([TLSDetector.handshakeRecordType])
    regular.advance(ticks: 10)
    tls.serve()
    #expect(try status(regular.openAnother(), "/livez") == 503 && late.isOpen)
    regular.advance(ticks: Limits().lingerTicks - 1)
    #expect(late.isOpen)
    regular.advance(ticks: 1)
    #expect(!late.isOpen)
  }

  @Test("a reserved connection becomes a regular one when there is room")
  func promotion() throws {
    let http = try regular.openAnother()
    regular.channel.close(promise: nil)
    #expect(try status(http, "/") == 200)
    #expect([.regular, .reserve].map(http.server.group.count) == [1, 0])
  }

  @Test("HTTP/2 is served for a short time")
  func http2() throws {
    final class Probes: DrainableConnection {
      func drain(isOverdue: Bool) -> DrainProgress { .finished }
    }
    regular.server.serveHTTP2 = { _, _, _ in Probes() }
    let http = try regular.openAnother()
    try http.send("PRI * HTTP/2.0\r\n")
    #expect(http.listener.connections.values.first?.http2 is Probes)
    http.advance(ticks: Limits().lingerTicks)
    #expect(!http.isOpen)
  }

  @Test(
    "a client is local if its source is loopback or the address that it connected to",
    arguments: [("127.0.0.2", true), ("::1", true), ("192.0.2.1", true), ("192.0.2.2", false)])
  func locality(source: String, isLocal: Bool) throws {
    let own = try SocketAddress(ipAddress: "192.0.2.1", port: 2379)
    let remote = try SocketAddress(ipAddress: source, port: 50_000)
    #expect(ConnectionDistributor.isLocal(remote, to: own) == isLocal)
  }
}
