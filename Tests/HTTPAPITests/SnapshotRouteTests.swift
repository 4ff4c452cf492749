import ClientProtocol
import NIOCore
import NIOEmbedded
import TestTraits
import Testing

@testable import HTTPAPI

@Suite("GET /v1/snapshot streams a file", .serialized, .realTime)
struct SnapshotRouteTests {
  static let file = (0..<1000).map { UInt8(truncatingIfNeeded: $0 &* 7) }

  static func limits() -> Limits {
    var limits = Limits()
    limits.snapshotChunk = 300
    limits.downloads = 2
    return limits
  }

  static func connect(_ file: [UInt8]? = file) throws -> EmbeddedHTTPConnection {
    let http = try EmbeddedHTTPConnection(FakeNode(), limits())
    http.node.snapshot = file
    return http
  }

  /// Completes snapshot reads until none is pending, and returns the bytes sent to the client.
  static func drain(_ http: EmbeddedHTTPConnection) throws -> [UInt8] {
    var sent: [UInt8] = []
    while !http.node.pendingSnapshotReads.isEmpty {
      http.node.readSnapshot()
      sent += try http.writes().flatMap { $0 }
    }
    return sent
  }

  @Test("the whole file is sent with its position and size, and the connection stays open")
  func whole() throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot")
    let response = try #require(
      try ParsedResponse.all(in: try Self.drain(http), toHead: false).first)
    #expect(response.status == 200 && response.body == Self.file)
    #expect(response.headers["content-type"] == "application/octet-stream")
    #expect(response.headers["x-snapshot-term"] == "6")
    #expect(response.headers["x-snapshot-index"] == "30")
    #expect(response.headers["x-snapshot-size"] == "1000")
    #expect(http.server.metrics.downloads == 0)
    try http.request("GET", "/livez")
    #expect(try http.response().status == 200)
  }

  @Test("the memory of a request body is released")
  func body() throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot", body: [1, 2, 3])
    _ = try Self.drain(http)
    #expect(http.server.metrics.bufferedBytes == 0)
  }

  @Test("a download resumes from an offset", arguments: [0, 1, 999, 1000])
  func offset(offset: Int) throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot?term=6&index=30&offset=\(offset)")
    let response = try #require(
      try ParsedResponse.all(in: try Self.drain(http), toHead: false).first)
    #expect(response.body == Array(Self.file[offset...]))
    #expect(response.headers["x-snapshot-size"] == "1000")
  }

  @Test("the next chunk is read only after the client has consumed the previous one")
  func backPressure() throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot")
    #expect(http.node.pendingSnapshotReads.map(\.request.count) == [300])
    http.channel.isWritable = false
    http.node.readSnapshot()
    #expect(try http.writes().count == 1)
    #expect(http.node.pendingSnapshotReads.isEmpty, "more was read for a client that takes nothing")
    http.channel.isWritable = true
    http.channel.pipeline.fireChannelWritabilityChanged()
    #expect(http.node.pendingSnapshotReads.map(\.request.offset) == [300])
  }

  @Test("a stalled client is disconnected and its download canceled")
  func stalled() throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot")
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    http.node.readSnapshot()
    http.advance(ticks: Self.limits().stalledTicks)
    #expect(!http.isOpen && http.server.metrics.downloads == 0)
  }

  @Test("a connection closed while sending responses does not start a queued download")
  func disconnectBeforeDownload() async throws {
    var limits = Self.limits()
    limits.unsentBytes = 10 << 20
    let server = try await LoopbackServer(limits, response: nil)
    let client = try LoopbackClient(try await server.listen(), receiveBuffer: 4096)
    let get = "GET /v1/kv/a?raw HTTP/1.1\r\nHost: localhost\r\n\r\n"
    client.send(
      String(repeating: get, count: 8) + "GET /v1/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n")
    // The value exceeds both socket buffers, so the second response passes the unsent-bytes limit.
    let value = [UInt8](repeating: 1, count: 6 << 20)[...]
    try await server.replyBackwards(to: 8, .found([.example("a", value)]))
    while try await server.connectionCount > 0 { await Task.yield() }
    #expect(try await server.load == (0, 0))
    try await server.drain()
  }

  @Test("a pipelined request gets its response after the download")
  func pipelined() throws {
    let http = try Self.connect()
    http.node.response = .put(41)
    try http.send("GET /v1/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n")
    try http.request("PUT", "/v1/kv/a", body: [1])
    #expect(try http.writes().isEmpty)
    let all = try ParsedResponse.all(in: try Self.drain(http), toHead: false)
    #expect(all.map(\.status) == [200, 200])
    #expect(all.first?.body == Self.file && all.last?.field("revision") == "41")
  }

  @Test("HEAD tells the length and reads no further")
  func head() throws {
    let http = try Self.connect()
    try http.request("HEAD", "/v1/snapshot")
    let sent = try Self.drain(http)
    let response = try #require(try ParsedResponse.all(in: sent, toHead: true).first)
    #expect(response.status == 200 && response.headers["content-length"] == "1000")
  }

  @Test("a missing snapshot or an offset past the end gets 404")
  func notFound() throws {
    for (file, query) in [
      (nil, ""), (Self.file, "?term=6&index=31"), (Self.file, "?term=6&index=30&offset=1001"),
    ] {
      let http = try Self.connect(file)
      try http.request("GET", "/v1/snapshot\(query)")
      let response = try #require(
        try ParsedResponse.all(in: try Self.drain(http), toHead: false).first)
      #expect(response.status == 404 && response.field("error", "code") == "not_found", "\(query)")
      #expect(http.server.metrics.downloads == 0 && http.isOpen)
    }
  }

  @Test("an incomplete position, or an offset without a position, is rejected")
  func badRequests() throws {
    for query in ["term=6", "index=30", "offset=3", "term=x&index=1", "offset=-1", "limit=3"] {
      let http = try Self.connect()
      try http.request("GET", "/v1/snapshot?\(query)")
      #expect(try http.response().status == 400, "\(query)")
      #expect(http.node.pendingSnapshotReads.isEmpty)
    }
  }

  @Test("a read failure closes the connection, so the client detects the truncation")
  func unreadableFile() throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot")
    http.node.readSnapshot()
    _ = try http.writes()
    http.node.snapshot = nil
    http.node.readSnapshot()
    http.run()
    #expect(!http.isOpen && http.server.metrics.downloads == 0)
  }

  @Test("a disconnect cancels the download, even during a chunk read")
  func clientDisconnects() throws {
    let http = try Self.connect()
    try http.request("GET", "/v1/snapshot")
    http.channel.close(promise: nil)
    http.run()
    #expect(http.server.metrics.downloads == 0)
    http.node.readSnapshot()
    #expect(http.node.pendingSnapshotReads.isEmpty && http.server.metrics.downloads == 0)
  }

  @Test("more downloads than the limit are answered 429")
  func tooMany() throws {
    let http = try Self.connect()
    let others = try (0..<2).map { _ in
      let channel = EmbeddedChannel(loop: http.channel.embeddedEventLoop)
      try http.server.adopt(channel, by: http.listener)
      channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
      channel.pipeline.fireChannelRead(
        ByteBuffer(string: "GET /v1/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n"))
      return channel
    }
    #expect(http.server.metrics.downloads == 2)
    try http.request("GET", "/v1/snapshot")
    #expect(try http.response().status == 429)
    for other in others { _ = try? other.finish(acceptAlreadyClosed: true) }
  }
}
