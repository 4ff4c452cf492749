import ClientConnections
import ClientProtocol
import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPAPI

@Suite("Slow clients are cut off")
struct SlowClientTests {
  private let limits = Limits()

  @Test("a head that trickles in is answered 408, however steadily it trickles")
  func slowHead() throws {
    let http = try EmbeddedHTTPConnection()
    try http.send("GET /livez HTTP/1.1\r\nX-Slow: ")
    for _ in 1..<limits.headTicks {
      http.advance(ticks: 1)
      try http.send("X")
      #expect(try http.writes().isEmpty)
    }
    http.advance(ticks: 1)
    let response = try http.response()
    #expect(response.status == 408)
    #expect(response.field("error", "outcome") == "not_applied")
    #expect(!http.isOpen)
  }

  @Test("a body that trickles in is answered 408 and not done")
  func slowBody() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", "Content-Length: 1000")
    for _ in 1..<limits.bodyTicks {
      http.advance(ticks: 1)
      try http.send("x")
    }
    #expect(http.isOpen)
    http.advance(ticks: 1)
    #expect(try http.response().status == 408)
    #expect(http.node.pendingCalls.isEmpty)
    #expect(http.server.metrics.bufferedBytes == 0)
    #expect(!http.isOpen)
  }

  @Test("an idle connection is closed without a response")
  func idle() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/livez")
    _ = try http.response()
    http.advance(ticks: limits.idleTicks - 1)
    #expect(http.isOpen)
    http.advance(ticks: 1)
    #expect(!http.isOpen)
    #expect(try http.writes().isEmpty)
  }

  @Test("a connection that waits for the node is not idle")
  func waiting() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", body: [1])
    http.advance(ticks: limits.idleTicks * 2)
    #expect(http.isOpen)
    http.node.reply(.put(41))
    #expect(try http.response().status == 200)
    http.advance(ticks: limits.idleTicks - 1)
    #expect(http.isOpen)
  }

  @Test("a client that does not read is paused, then disconnected")
  func stalled() throws {
    let http = try EmbeddedHTTPConnection()
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    let before = http.reads.count
    http.channel.read()
    #expect(http.reads.count == before)
    http.advance(ticks: limits.stalledTicks - 1)
    #expect(http.isOpen)
    http.advance(ticks: 1)
    #expect(!http.isOpen)
  }

  @Test("a client that reads slowly but steadily stays connected")
  func slow() throws {
    let http = try EmbeddedHTTPConnection()
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    try http.request("GET", "/v1/kv/a?raw")
    let value = [UInt8](repeating: 1, count: limits.minProgressBytes)[...]
    for _ in 0..<3 {
      http.advance(.milliseconds(1))
      http.advance(ticks: limits.stalledTicks - 1)
      try #require(http.isOpen)
      http.node.reply(.found([.example("a", value)]))
      try http.request("GET", "/v1/kv/a?raw")
      http.advance(ticks: 1)
      try #require(http.isOpen)
    }
    http.advance(ticks: limits.stalledTicks)
    #expect(!http.isOpen)
  }

  @Test("the last response before a close gets the full stall timeout")
  func lastResponse() throws {
    for clientReads in [true, false] {
      let http = try EmbeddedHTTPConnection()
      try http.request("GET", "/v1/kv/a?raw")
      try http.send("nonsense\r\n\r\n")
      http.writeBlocker.isBlocked = true
      http.node.reply(.found([.example("a", [1])]))
      http.run()
      http.advance(ticks: limits.stalledTicks - 1)
      #expect(http.isOpen)
      if clientReads {
        http.writeBlocker.isBlocked = false
        #expect(try http.responses().map(\.status) == [200, 400])
      } else {
        http.advance(ticks: 1)
        #expect(try http.responses().isEmpty)
      }
      #expect(!http.isOpen)
    }
  }

  @Test("reading resumes when the client consumes responses again")
  func recovered() throws {
    let http = try EmbeddedHTTPConnection()
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    http.channel.read()
    let before = http.reads.count
    http.channel.isWritable = true
    http.channel.pipeline.fireChannelWritabilityChanged()
    #expect(http.reads.count == before + 1)
    http.advance(ticks: limits.stalledTicks)
    #expect(http.isOpen)
  }

  @Test("unsent responses are buffered up to a limit")
  func unsent() throws {
    var limits = Limits()
    limits.unsentBytes = 1000
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    try http.request("GET", "/v1/kv/a?raw")
    try http.request("GET", "/v1/kv/a?raw")
    http.node.reply(.found([.example("a", Array(repeating: 1, count: 500)[...])]))
    http.run()
    #expect(http.isOpen)
    http.node.reply(.found([.example("a", Array(repeating: 1, count: 500)[...])]))
    http.run()
    #expect(!http.isOpen)
  }

  @Test("a single response beyond that limit is sent")
  func oneLargeResponse() throws {
    var limits = Limits()
    limits.unsentBytes = 1000
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    try http.request("GET", "/v1/kv/a?raw")
    http.node.reply(.found([.example("a", Array(repeating: 1, count: 5000)[...])]))
    http.run()
    #expect(http.isOpen)
  }

  @Test("unsent bytes have a server-wide limit and are released once sent")
  func totalUnsentLimit() throws {
    var limits = Limits()
    limits.totalUnsentBytes = 2000
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    let page = ClientReply.Body.found([.example("a", Array(repeating: 1, count: 500)[...])])
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    try http.request("GET", "/v1/kv/a?raw")
    http.node.reply(page)
    http.run()
    #expect(http.isOpen && http.server.metrics.unsentBytes > 500)
    http.channel.isWritable = true
    http.channel.pipeline.fireChannelWritabilityChanged()
    #expect(http.server.metrics.unsentBytes == 0)
    // Simulate another connection of the same client, which has filled the limit.
    let account = try #require(http.listener.connections.values.first).client.account
    for _ in 0..<2 { ResponseMemory(http.server.group.unsentBytes, account).grow(to: 1200) }
    try http.request("GET", "/v1/kv/a?raw")
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    http.node.reply(page)
    http.run()
    #expect(!http.isOpen)
    #expect(http.server.metrics.unsentBytes == 2400)
  }

  @Test("large responses in one iteration are checked against the limit one by one")
  func unsentInOneIteration() throws {
    var limits = Limits()
    limits.unsentBytes = 200 << 10
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    for _ in 0..<10 { try http.request("GET", "/v1/kv/a?raw") }
    let page = ClientReply.Body.found([.example("a", Array(repeating: 1, count: 100 << 10)[...])])
    for index in (1..<10).reversed() { http.node.reply(page, to: index) }
    http.node.reply(page)
    #expect(!http.isOpen)
    #expect(http.server.metrics.sentBytes < 400 << 10)
  }
}
