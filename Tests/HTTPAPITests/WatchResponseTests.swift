import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import JSONText
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("Responses streamed from a subscription")
struct WatchResponseTests {
  private static func form(_ content: ResponseHead.ContentType) -> EventStreamRenderer {
    EventStreamRenderer(content) { reply, document throws(ClientError) in
      let revision = try reply.result().revision
      document(revision) { json in
        json.beginObject()
        json.member("revision", revision.number)
        json.endObject()
      }
    }
  }

  private func subscribe(
    _ form: WatchResponseSource.LongPollOrStream
  ) throws -> (http: EmbeddedHTTPConnection, subscription: FakeNode.FakeSubscription) {
    let http = try EmbeddedHTTPConnection()
    let target = try RequestTarget(Bytes("/v1/watch".utf8))
    let request = try Request(
      .get, target, RequestHeaders(), http.server.limits,
      from: ConnectedClient(address: nil, http.server.group.accounts))
    let watch = ClientRequest.watch(WatchQuery(range: .all))
    try http.stream(try WatchResponseSource(watch, form, for: request, on: http.server))
    return (http, try #require(http.node.subscriptions.first))
  }

  private func reply(_ body: ClientReply.Body) -> WatchUpdate {
    .reply(ClientReply(header: FakeNode().header, body: body))
  }

  private func text(_ http: EmbeddedHTTPConnection) throws -> String {
    String(decoding: try http.writes().flatMap { $0 }, as: UTF8.self)
  }

  @Test("a line for each reply, and a last one that says why no more follow")
  func lines() throws {
    let (http, subscription) = try subscribe(.lines(Self.form(.ndjson)))
    subscription.emit(reply(.put(41)))
    let initial = try text(http)
    #expect(initial.contains("Content-Type: application/x-ndjson\r\n"))
    #expect(initial.hasSuffix("\r\n\r\n10\r\n{\"revision\":41}\n\r\n"))
    subscription.emit(reply(.put(42)))
    #expect(try text(http) == "10\r\n{\"revision\":42}\n\r\n")
    subscription.emit(
      .end(ClientError(.compacted, "gone", outcome: .notApplied, retryable: false)))
    let last = try text(http)
    #expect(last.contains(#"{"error":{"code":"compacted","#) && last.hasSuffix("\n\r\n0\r\n\r\n"))
    #expect(subscription.isCancelled && http.isOpen)
  }

  @Test("events use the revision as their ID, so that browsers can resume")
  func events() throws {
    let (http, subscription) = try subscribe(.lines(Self.form(.events)))
    subscription.emit(reply(.put(41)))
    let initial = try text(http)
    #expect(initial.contains("Content-Type: text/event-stream\r\n"))
    #expect(initial.hasSuffix("id: 41\ndata: {\"revision\":41}\n\n\r\n"))
  }

  @Test("a failure before the first line is an ordinary error response")
  func rejected() throws {
    for update in [
      reply(.failed(.compacted)),
      .end(ClientError(.compacted, "gone", outcome: .notApplied, retryable: false)),
    ] {
      let (http, subscription) = try subscribe(.lines(Self.form(.ndjson)))
      subscription.emit(update)
      #expect(try http.response().status == 410)
      #expect(subscription.isCancelled && http.isOpen)
    }
  }

  @Test("a long poll gets an ordinary response, even after the idle timeout")
  func longPoll() throws {
    let (http, subscription) = try subscribe(.once(.change))
    http.advance(ticks: http.server.limits.idleTicks * 2)
    #expect(try http.writes().isEmpty)
    subscription.emit(reply(.put(41)))
    #expect(try http.response().text == #"{"revision":41}"#)
    #expect(subscription.isCancelled)
  }

  @Test("a disconnect cancels the subscription")
  func disconnect() throws {
    let (http, subscription) = try subscribe(.once(.change))
    http.channel.close(promise: nil)
    http.run()
    #expect(subscription.isCancelled)
  }
}
