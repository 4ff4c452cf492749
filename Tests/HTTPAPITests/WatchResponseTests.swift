import BinaryCodec
import ClientProtocol
import ClientServices
import JSONText
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("Answers made of a subscription")
struct WatchResponseTests {
  private static func form(_ content: ResponseHead.Content) -> LineForm {
    LineForm(content) { reply, document throws(ClientError) in
      let revision = try reply.result().revision
      document(revision) { json in
        json.beginObject()
        json.member("revision", revision.number)
        json.endObject()
      }
    }
  }

  private func follow(
    _ form: WatchResponse.Form
  ) throws -> (talk: Conversation, followed: FakeNode.Followed) {
    let talk = try Conversation()
    let target = try RequestTarget(Bytes("/v1/watch".utf8))
    let request = try Request(.get, target, RequestFields(), talk.server.limits)
    let watch = ClientRequest.watch(WatchQuery(range: .all))
    try talk.follow(try WatchResponse(watch, form, for: request, on: talk.server))
    return (talk, try #require(talk.node.followed.first))
  }

  private func reply(_ body: ClientReply.Body) -> News {
    .reply(ClientReply(stamp: FakeNode().stamp, body: body))
  }

  private func text(_ talk: Conversation) throws -> String {
    String(decoding: try talk.writes().flatMap { $0 }, as: UTF8.self)
  }

  @Test("a line for each reply, and a last one that says why no more follow")
  func lines() throws {
    let (talk, followed) = try follow(.lines(Self.form(.lines)))
    followed.tell(reply(.put(41)))
    let begun = try text(talk)
    #expect(begun.contains("Content-Type: application/x-ndjson\r\n"))
    #expect(begun.hasSuffix("\r\n\r\n10\r\n{\"revision\":41}\n\r\n"))
    followed.tell(reply(.put(42)))
    #expect(try text(talk) == "10\r\n{\"revision\":42}\n\r\n")
    followed.tell(
      .end(ClientError(.compacted, "gone", outcome: .notApplied, retryable: false)))
    let last = try text(talk)
    #expect(last.contains(#"{"error":{"code":"compacted","#) && last.hasSuffix("\n\r\n0\r\n\r\n"))
    #expect(followed.isCancelled && talk.isOpen)
  }

  @Test("events have the revision as their id, for browsers that come back")
  func events() throws {
    let (talk, followed) = try follow(.lines(Self.form(.events)))
    followed.tell(reply(.put(41)))
    let begun = try text(talk)
    #expect(begun.contains("Content-Type: text/event-stream\r\n"))
    #expect(begun.hasSuffix("id: 41\ndata: {\"revision\":41}\n\n\r\n"))
  }

  @Test("what fails before the first line is an ordinary error")
  func refused() throws {
    for news in [
      reply(.failed(.compacted)),
      .end(ClientError(.compacted, "gone", outcome: .notApplied, retryable: false)),
    ] {
      let (talk, followed) = try follow(.lines(Self.form(.lines)))
      followed.tell(news)
      #expect(try talk.response().status == 410)
      #expect(followed.isCancelled && talk.isOpen)
    }
  }

  @Test("one reply that is waited for is an ordinary answer, whenever it comes")
  func once() throws {
    let (talk, followed) = try follow(.once(.change))
    talk.pass(ticks: talk.server.limits.idleTicks * 2)
    #expect(try talk.writes().isEmpty)
    followed.tell(reply(.put(41)))
    #expect(try talk.response().text == #"{"revision":41}"#)
    #expect(followed.isCancelled)
  }

  @Test("a client that hangs up gives its place up")
  func hangUp() throws {
    let (talk, followed) = try follow(.once(.change))
    talk.channel.close(promise: nil)
    talk.run()
    #expect(followed.isCancelled)
  }
}
