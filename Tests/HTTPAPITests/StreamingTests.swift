import ClientProtocol
import JSONText
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import HTTPAPI

/// A source whose pieces come when the test says so.
private final class FakeSource: AnswerSource {
  let endsWithInput: Bool
  private(set) var asked = 0
  private(set) var stops = 0
  private var taker: (any PieceTaker)?

  init(endsWithInput: Bool = true) { self.endsWithInput = endsWithInput }

  func next(for connection: any PieceTaker) {
    asked += 1
    taker = connection
  }

  func stop() {
    stops += 1
    taker = nil
  }

  func give(_ piece: AnswerPiece) {
    let taker = taker
    self.taker = nil
    taker?.take(piece)
  }

  func begin(_ text: String, length: Int? = nil) {
    var head = ResponseHead(stamp: FakeNode().stamp)
    head.content = .lines
    give(.begin(head, length: length, Array(text.utf8)[...]))
  }

  func more(_ text: String) { give(.more(Array(text.utf8)[...])) }
}

@Suite("Answers that go on")
struct StreamingTests {
  private func text(_ talk: Conversation) throws -> String {
    String(decoding: try talk.writes().flatMap { $0 }, as: UTF8.self)
  }

  @Test("each line leaves in the turn in which it comes, as a chunk of its own")
  func lines() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    #expect(try talk.writes().isEmpty)
    source.begin("one\n")
    let begun = try text(talk)
    #expect(begun.hasPrefix("HTTP/1.1 200 OK\r\n") && begun.hasSuffix("\r\n\r\n4\r\none\n\r\n"))
    #expect(begun.contains("Transfer-Encoding: chunked") && !begun.contains("Content-Length"))
    #expect(begun.contains("\r\nX-Accel-Buffering: no\r\n"))
    source.more("and two\n")
    #expect(try text(talk) == "8\r\nand two\n\r\n")
    source.give(.end([]))
    #expect(try text(talk) == "0\r\n\r\n")
    #expect(source.stops == 1 && talk.isOpen)
    try talk.request("GET", "/livez")
    #expect(try talk.response().status == 200)
  }

  @Test("the next piece is asked for when the client has taken the last")
  func backPressure() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    talk.channel.isWritable = false
    talk.channel.pipeline.fireChannelWritabilityChanged()
    source.begin("one\n")
    talk.run()
    #expect(source.asked == 1)
    talk.channel.isWritable = true
    talk.channel.pipeline.fireChannelWritabilityChanged()
    #expect(source.asked == 2)
  }

  @Test("a client that hangs up is not followed any longer", arguments: [false, true])
  func hangUp(isBegun: Bool) throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    if isBegun { source.begin("one\n") }
    talk.channel.close(promise: nil)
    talk.run()
    #expect(source.stops == 1)
  }

  @Test("who closes the sending side does not listen for news any more")
  func halfClose() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    source.begin("one\n")
    _ = try talk.writes()
    talk.sendEnd()
    #expect(try text(talk) == "0\r\n\r\n")
    #expect(source.stops == 1 && !talk.isOpen)
    let early = try Conversation()
    let silent = FakeSource()
    try early.follow(silent)
    early.sendEnd()
    #expect(try early.response().status == 400)
    #expect(silent.stops == 1 && !early.isOpen)
  }

  @Test("a body of known length is finished also for who has closed the sending side")
  func sized() throws {
    let talk = try Conversation()
    let source = FakeSource(endsWithInput: false)
    try talk.follow(source)
    source.begin("one\n", length: 8)
    talk.sendEnd()
    #expect(talk.isOpen)
    source.more("two\nthree\n")
    let response = try talk.response()
    #expect(response.text == "one\ntwo\n" && source.stops == 1 && !talk.isOpen)
  }

  @Test("a client of HTTP/1.0 gets no chunks, and the end by the connection's")
  func oldClient() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source, .init(isOld: true, persistence: .keepAliveSpoken))
    source.begin("one\n")
    let begun = try text(talk)
    #expect(begun.hasSuffix("\r\n\r\none\n") && begun.contains("Connection: close"))
    #expect(!begun.contains("Transfer-Encoding"))
    source.give(.end([]))
    talk.run()
    #expect(!talk.isOpen)
  }

  @Test("HEAD learns the head and follows nothing")
  func head() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source, .init(isHead: true))
    source.begin("one\n")
    #expect(try text(talk).hasSuffix("\r\n\r\n"))
    #expect(source.stops == 1 && talk.isOpen)
  }

  @Test("what stands behind such an answer waits for its end")
  func pipelined() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    source.begin("one\n")
    try talk.request("GET", "/livez")
    #expect(try !text(talk).contains("ok"))
    source.give(.end([]))
    #expect(try text(talk).hasSuffix("ok\n"))
  }

  @Test("a server that drains ends it, so that its client goes elsewhere")
  func draining() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    source.begin("one\n")
    _ = try talk.writes()
    _ = talk.server.drain(within: .seconds(1))
    #expect(try text(talk) == "0\r\n\r\n")
    #expect(source.stops == 1 && !talk.isOpen)
  }

  @Test("a source that breaks ends the connection, so that nobody takes a part for the whole")
  func broken() throws {
    let talk = try Conversation()
    let source = FakeSource()
    try talk.follow(source)
    source.begin("one\n")
    talk.run()
    source.give(.broken)
    #expect(!talk.isOpen && source.stops == 1)
  }
}
