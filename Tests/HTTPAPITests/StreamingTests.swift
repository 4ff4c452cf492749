import ClientProtocol
import JSONText
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import HTTPAPI

/// A response source whose chunks are emitted by the test.
private final class FakeResponseSource: StreamingResponseSource {
  let endsOnHalfClose: Bool
  private(set) var requestCount = 0
  private(set) var stopCount = 0
  private var receiver: (any ResponseChunkReceiver)?

  init(endsWithInput: Bool = true) { self.endsOnHalfClose = endsWithInput }

  func next(for connection: any ResponseChunkReceiver) {
    requestCount += 1
    receiver = connection
  }

  func stop() {
    stopCount += 1
    receiver = nil
  }

  func emit(_ chunk: ResponseChunk) {
    let receiver = receiver
    self.receiver = nil
    receiver?.receive(chunk)
  }

  func begin(_ text: String, length: Int? = nil) {
    var head = ResponseHead(header: FakeNode().header)
    head.content = .ndjson
    emit(.begin(head, length: length, Array(text.utf8)[...]))
  }

  func more(_ text: String) { emit(.more(Array(text.utf8)[...])) }
}

@Suite("Streaming responses")
struct StreamingTests {
  private func text(_ http: EmbeddedHTTPConnection) throws -> String {
    String(decoding: try http.writes().flatMap { $0 }, as: UTF8.self)
  }

  @Test("each line is sent immediately as its own chunk")
  func lines() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    #expect(try http.writes().isEmpty)
    source.begin("one\n")
    let initial = try text(http)
    #expect(initial.hasPrefix("HTTP/1.1 200 OK\r\n") && initial.hasSuffix("\r\n\r\n4\r\none\n\r\n"))
    #expect(initial.contains("Transfer-Encoding: chunked") && !initial.contains("Content-Length"))
    #expect(initial.contains("\r\nX-Accel-Buffering: no\r\n"))
    source.more("and two\n")
    #expect(try text(http) == "8\r\nand two\n\r\n")
    source.emit(.end([]))
    #expect(try text(http) == "0\r\n\r\n")
    #expect(source.stopCount == 1 && http.isOpen)
    try http.request("GET", "/livez")
    #expect(try http.response().status == 200)
  }

  @Test("the next chunk is requested after the client has consumed the previous one")
  func backPressure() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    http.channel.isWritable = false
    http.channel.pipeline.fireChannelWritabilityChanged()
    source.begin("one\n")
    http.run()
    #expect(source.requestCount == 1)
    http.channel.isWritable = true
    http.channel.pipeline.fireChannelWritabilityChanged()
    #expect(source.requestCount == 2)
  }

  @Test("a disconnect stops the source", arguments: [false, true])
  func disconnect(hasStarted: Bool) throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    if hasStarted { source.begin("one\n") }
    http.channel.close(promise: nil)
    http.run()
    #expect(source.stopCount == 1)
  }

  @Test("a half-close ends an open-ended stream")
  func halfClose() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    source.begin("one\n")
    _ = try http.writes()
    http.closeOutput()
    #expect(try text(http) == "0\r\n\r\n")
    #expect(source.stopCount == 1 && !http.isOpen)
    let early = try EmbeddedHTTPConnection()
    let silent = FakeResponseSource()
    try early.stream(silent)
    early.closeOutput()
    #expect(try early.response().status == 400)
    #expect(silent.stopCount == 1 && !early.isOpen)
  }

  @Test("a body of known length is completed after a half-close")
  func sized() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource(endsWithInput: false)
    try http.stream(source)
    source.begin("one\n", length: 8)
    http.closeOutput()
    #expect(http.isOpen)
    source.more("two\nthree\n")
    let response = try http.response()
    #expect(response.text == "one\ntwo\n" && source.stopCount == 1 && !http.isOpen)
  }

  @Test("an HTTP/1.0 stream is not chunked and ends by closing the connection")
  func oldClient() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source, .init(isHTTP10: true, persistence: .explicitKeepAlive))
    source.begin("one\n")
    let initial = try text(http)
    #expect(initial.hasSuffix("\r\n\r\none\n") && initial.contains("Connection: close"))
    #expect(!initial.contains("Transfer-Encoding"))
    source.emit(.end([]))
    http.run()
    #expect(!http.isOpen)
  }

  @Test("HEAD returns the headers and stops the source")
  func head() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source, .init(isHead: true))
    source.begin("one\n")
    #expect(try text(http).hasSuffix("\r\n\r\n"))
    #expect(source.stopCount == 1 && http.isOpen)
  }

  @Test("a pipelined response waits for the stream to end")
  func pipelined() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    source.begin("one\n")
    try http.request("GET", "/livez")
    #expect(try !text(http).contains("ok"))
    source.emit(.end([]))
    #expect(try text(http).hasSuffix("ok\n"))
  }

  @Test("draining ends the stream, so that the client reconnects elsewhere")
  func draining() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    source.begin("one\n")
    _ = try http.writes()
    _ = http.listeners.drain(within: .seconds(1))
    http.run()
    #expect(try text(http) == "0\r\n\r\n")
    #expect(source.stopCount == 1 && !http.isOpen)
  }

  @Test("a source failure closes the connection, so the client detects the truncation")
  func broken() throws {
    let http = try EmbeddedHTTPConnection()
    let source = FakeResponseSource()
    try http.stream(source)
    source.begin("one\n")
    http.run()
    source.emit(.aborted)
    #expect(!http.isOpen && source.stopCount == 1)
  }
}
