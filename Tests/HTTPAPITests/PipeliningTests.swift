import ClientProtocol
import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPAPI

@Suite("Pipelining and overload limits")
struct PipeliningTests {
  @Test("responses are sent in request order, whatever order the node replies in")
  func order() throws {
    let http = try EmbeddedHTTPConnection()
    for key in ["a", "b", "c"] { try http.request("GET", "/v1/kv/\(key)?raw") }
    http.node.reply(.found([.example("c", [3])]), to: 2)
    http.node.reply(.found([.example("b", [2])]), to: 1)
    #expect(try http.writes().isEmpty)
    http.node.reply(.found([.example("a", [1])]))
    #expect(try http.responses().map(\.body) == [[1], [2], [3]])
  }

  @Test("a locally generated response waits for earlier responses")
  func localResponsesWait() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", body: [1])
    try http.request("GET", "/nowhere")
    try http.request("GET", "/livez")
    #expect(try http.writes().isEmpty)
    http.node.reply(.put(41))
    #expect(try http.responses().map(\.status) == [200, 404, 200])
  }

  @Test("the responses of one event-loop iteration are sent in one write")
  func corking() throws {
    let http = try EmbeddedHTTPConnection()
    for _ in 0..<10 { try http.request("GET", "/v1/kv/a") }
    for _ in 0..<10 { http.node.reply(.found([.example("a")])) }
    let writes = try http.writes()
    #expect(writes.count == 1)
    #expect(try ParsedResponse.all(in: writes[0], toHead: false).count == 10)
  }

  @Test("many requests in one piece are all served")
  func oneChunk() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .put(41)
    let put = "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: 1\r\n\r\nx"
    try http.send(String(repeating: put, count: 50))
    #expect(try http.responses().map(\.status) == Array(repeating: 200, count: 50))
  }

  @Test("requests in pieces of one byte are served")
  func smallChunks() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .put(41)
    let put = "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: 2\r\n\r\nxy"
    for byte in Array((put + put).utf8) { try http.send([byte]) }
    #expect(try http.responses().map(\.status) == [200, 200])
  }

  @Test("a connection with enough requests in flight is not read until one is answered")
  func backPressure() throws {
    var limits = Limits()
    limits.pipelined = 2
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    for _ in 0..<2 { try http.request("PUT", "/v1/kv/a", body: [1]) }
    let before = http.reads.count
    http.channel.read()
    #expect(http.reads.count == before)
    http.node.reply(.put(41))
    http.run()
    #expect(http.reads.count == before + 1)
  }

  @Test("more requests than the node may hold are answered 429, and nothing else is held up")
  func nodeLimit() throws {
    var limits = Limits()
    limits.inFlight = 1
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    for _ in 0..<2 { try http.request("GET", "/v1/kv/a") }
    http.node.reply(.found([.example("a")]))
    let responses = try http.responses()
    #expect(responses.map(\.status) == [200, 429])
    #expect(responses[1].field("error", "outcome") == "not_applied")
    #expect(responses[1].headers["retry-after"] == "1")
    try http.request("PUT", "/v1/kv/a", body: [1])
    #expect(http.node.pendingCalls.count == 1)
  }

  @Test("rejections beyond the rate limit are sent in later intervals, in order")
  func throttledRejections() throws {
    var limits = Limits()
    (limits.inFlight, limits.rejectionRate) = (0, 2)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    let others = try (0..<5).map { _ in try http.openAnother() }
    for other in others { try other.request("PUT", "/v1/kv/a", body: [1]) }
    func rejected() throws -> [Int] { try others.map { try $0.responses().count } }
    #expect(try rejected() == [1, 1, 0, 0, 0])
    #expect(http.server.metrics.rejectionsWaiting == 3)
    http.advance(.milliseconds(10))
    #expect(try rejected() == [0, 0, 1, 1, 0])
    http.advance(.milliseconds(10))
    #expect(try rejected() == [0, 0, 0, 0, 1])
    #expect(http.server.metrics.rejectionsWaiting == 0)
  }

  @Test("a delayed rejection pauses reads; requests already sent are answered at once")
  func waitingRejection() throws {
    var limits = Limits()
    (limits.inFlight, limits.rejectionRate) = (0, 0)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    try http.request("PUT", "/v1/kv/a", body: [1])
    let before = http.reads.count
    http.channel.read()
    #expect(http.reads.count == before)
    #expect(try http.responses().isEmpty)
    try http.request("GET", "/livez")
    #expect(try http.responses().map(\.status) == [429, 200])
    #expect(http.reads.count == before + 1)
  }

  @Test("draining flushes all delayed rejections")
  func drainedRejection() throws {
    var limits = Limits()
    (limits.inFlight, limits.rejectionRate) = (0, 0)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    try http.request("PUT", "/v1/kv/a", body: [1])
    #expect(try http.responses().isEmpty)
    _ = http.listeners.drain(within: .seconds(1))
    #expect(try http.response().status == 429)
  }

  @Test("probes are served under overload")
  func probesUnderOverload() throws {
    var limits = Limits()
    (limits.inFlight, limits.rejectionRate) = (0, 0)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    try http.request("GET", "/livez")
    #expect(try http.response().status == 200)
  }

  @Test("bytes in flight are bounded, and given back when the answer comes")
  func byteLimit() throws {
    var limits = Limits()
    limits.inFlightBytes = 10
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    try http.request("PUT", "/v1/kv/a", body: Array(repeating: 1, count: 8))
    let other = try http.openAnother()
    try other.request("PUT", "/v1/kv/a", body: Array(repeating: 1, count: 8))
    #expect(try other.response().status == 429)
    #expect(http.server.metrics.bufferedBytes == 8)
    http.node.reply(.put(41))
    #expect(try http.response().status == 200)
    #expect(http.server.metrics.bufferedBytes == 0)
    try http.request("PUT", "/v1/kv/a", body: Array(repeating: 1, count: 8))
    #expect(http.node.pendingCalls.count == 1)
  }

  @Test("buffered responses count toward the byte limit; reads beyond it get 429")
  func outOfOrderResponses() throws {
    var limits = Limits()
    limits.inFlightBytes = 5000
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    try http.request("GET", "/v1/kv/slow")
    for _ in 0..<4 { try http.request("GET", "/v1/kv/big") }
    let item = KeyValue(
      key: Array("big".utf8)[...], value: Array(repeating: 7, count: 2000)[...],
      createRevision: Revision(2), modRevision: Revision(2), version: 1, lease: nil)
    let page = RangeResult(items: [item], count: 1, more: false, readRevision: Revision(40))
    // The first request stays pending, so the later responses must be buffered.
    for _ in 0..<4 { http.node.reply(.range(page), to: 1) }
    #expect(try http.writes().isEmpty)
    #expect((4000...5000).contains(http.server.metrics.bufferedBytes))
    http.node.reply(.range(page))
    let responses = try http.responses()
    #expect(responses.map(\.status) == [200, 200, 200, 429, 429])
    #expect(responses[4].field("error", "outcome") == "not_applied")
    #expect(responses[4].headers["retry-after"] == "1")
    #expect(http.server.metrics.bufferedBytes == 0)
  }

  @Test("closing a connection releases its buffered responses")
  func disconnectWithBufferedResponses() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/kv/slow")
    try http.request("GET", "/v1/kv/a")
    let emptyPage = RangeResult(items: [], count: 0, more: false, readRevision: Revision(1))
    http.node.reply(.range(emptyPage), to: 1)
    #expect(http.server.metrics.bufferedBytes > 1)
    http.channel.close(promise: nil)
    http.run()
    http.node.reply(.put(41))
    #expect(http.server.metrics.bufferedBytes == 0)
    #expect(http.server.metrics.inFlight == 0)
  }

  @Test("a closed connection's resources are released once the node replies")
  func disconnect() throws {
    let http = try EmbeddedHTTPConnection()
    // A connection's first write runs alone.
    for _ in 0..<2 { try http.request("PUT", "/v1/kv/a", body: [1, 2]) }
    http.node.reply(.put(40))
    #expect(try http.response().status == 200)
    try http.send("PUT /v1/kv/b HTTP/1.1\r\nHost: q\r\nContent-Length: 9\r\n\r\nabc")
    #expect(http.server.metrics.bufferedBytes == 5)
    http.channel.close(promise: nil)
    http.run()
    #expect(http.server.metrics.bufferedBytes == 2)
    #expect(http.server.metrics.connections == 0)
    http.node.reply(.put(41))
    #expect(http.server.metrics.bufferedBytes == 0)
    #expect(http.server.metrics.inFlight == 0)
    #expect(try http.writes().isEmpty)
  }

  @Test("Connection: close takes effect after its response; later requests are ignored")
  func close() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", "Connection: close", body: [1])
    try http.request("PUT", "/v1/kv/b", body: [1])
    #expect(http.node.pendingCalls.count == 1)
    #expect(http.isOpen)
    http.node.reply(.put(41))
    #expect(try http.response().headers["connection"] == "close")
    #expect(!http.isOpen)
  }

  @Test("a client that closes its sending side still gets its answers")
  func halfClose() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", body: [1])
    http.closeOutput()
    #expect(http.isOpen)
    http.node.reply(.put(41))
    #expect(try http.response().status == 200)
    #expect(!http.isOpen)
  }

  @Test("a connection above the limit gets 503")
  func connectionLimit() throws {
    var limits = Limits()
    (limits.connections, limits.reservedConnections) = (0, 0)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    #expect(try http.writes().isEmpty, "an answer to no request looks like a mistake")
    try http.request("PUT", "/v1/kv/a", body: [1])
    let response = try http.response()
    #expect(response.status == 503)
    #expect(response.field("error", "code") == "overloaded")
    #expect(http.node.pendingCalls.isEmpty)
  }

  @Test("an idle connection above the limit is closed after a short timeout")
  func idleRejectedConnection() throws {
    var limits = Limits()
    (limits.connections, limits.reservedConnections) = (0, 0)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    http.advance(.seconds(1))
    #expect(http.isOpen)
    http.advance(.seconds(1))
    #expect(!http.isOpen && http.server.group.count(of: .rejected) == 0)
    limits.lingeringConnections = 0
    #expect(throws: ChannelError.self) { _ = try EmbeddedHTTPConnection(FakeNode(), limits) }
  }

  @Test("draining closes idle connections at once and busy ones after their answer")
  func draining() throws {
    let idle = try EmbeddedHTTPConnection()
    try idle.request("GET", "/livez")
    _ = idle.listeners.drain(within: .seconds(1))
    idle.run()
    #expect(!idle.isOpen)
    let busy = try EmbeddedHTTPConnection()
    try busy.request("PUT", "/v1/kv/a", body: [1])
    let drained = busy.listeners.drain(within: .seconds(1))
    var isDrained = false
    drained.assumeIsolated().whenComplete { _ in isDrained = true }
    busy.run()
    #expect(busy.isOpen)
    busy.node.reply(.put(41))
    #expect(try busy.response().headers["connection"] == "close")
    #expect(!busy.isOpen)
    busy.advance(Limits.drainInterval)
    #expect(isDrained)
  }
}
