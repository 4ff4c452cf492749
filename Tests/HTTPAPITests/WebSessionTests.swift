import BinaryCodec
import ClientProtocol
import KeyValueStore
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("/v1/websessions")
struct WebSessionTests {
  private let talk: Conversation
  private var served = Served()

  init() throws { talk = try Conversation() }

  private mutating func ask(
    _ method: String, _ target: String, _ body: String = "", header: String = "X-None: 1"
  ) throws -> Response {
    try talk.request(method, target, header, body: Array(body.utf8))
    served.answer(talk)
    return try talk.response()
  }

  private mutating func begin(_ body: String) throws -> String {
    try #require(try ask("POST", "/v1/websessions", body).member("id"))
  }

  @Test("a session begins with an id that nobody guesses, is read, changed and ended")
  mutating func life() throws {
    let begun = try ask("POST", "/v1/websessions", #"{"ttl":"10m","user":"ann","value":"v"}"#)
    let id = try #require(begun.member("id"))
    #expect(id.utf8.count == 32 && begun.text.hasSuffix(#""revision":2,"ttl_ms":600000}"#))
    let path = "/v1/websessions/\(id)"
    let read = try ask("GET", path)
    #expect(read.text == #"{"id":"\#(id)","user":"ann","value":"v","revision":2}"#)
    #expect(read.headers["etag"] == "\"2\"")
    #expect(
      try ask("PUT", path, #"{"value":"w"}"#, header: "If-Match: 2").text == #"{"revision":3}"#)
    let late = try ask("PUT", path, #"{"value":"x"}"#, header: "If-Match: 2")
    let current = #""current":{"id":"\#(id)","user":"ann","value":"w","revision":3}}"#
    #expect(late.status == 412 && late.text.hasSuffix(current))
    #expect(try ask("PUT", path, #"{"value":"y"}"#).status == 200)
    #expect(try ask("DELETE", path).member("ended") == "1")
    for method in ["GET", "DELETE"] { #expect(try ask(method, path).status == 404) }
    #expect(try ask("PUT", path, #"{"value":"z"}"#).status == 404)
    #expect(served.store.statistics.keys == 0)
  }

  @Test("a use is written now and then, not with every page")
  mutating func uses() throws {
    let id = try begin("")
    _ = try ask("GET", "/v1/websessions/\(id)")
    let written = served.store.appliedIndex
    for _ in 0..<5 { #expect(try ask("GET", "/v1/websessions/\(id)").status == 200) }
    #expect(served.store.appliedIndex == written)
    // So that it lives its whole time after a use that was not written.
    #expect(served.store.leases(after: nil).leases.first?.timeToLive == 2_025_000)
  }

  @Test("all sessions of a user end together, and nobody else's")
  mutating func endAll() throws {
    let ann = [try begin(#"{"user":"ann"}"#), try begin(#"{"user":"ann"}"#)]
    let others = [try begin(#"{"user":"ann/x"}"#), try begin(#"{"user":"anna"}"#), try begin("{}")]
    let ended = try ask("DELETE", "/v1/websessions?user=ann")
    #expect(ended.text == #"{"ended":2,"revision":7}"#)
    for id in ann { #expect(try ask("GET", "/v1/websessions/\(id)").status == 404) }
    for id in others { #expect(try ask("GET", "/v1/websessions/\(id)").status == 200) }
    #expect(try ask("DELETE", "/v1/websessions").status == 400)
  }

  @Test("ending many sessions stops at a rejected write, and says what was applied before it")
  func endManyRejected() throws {
    let page = ClientReply.Body.found([.example(String(repeating: "a", count: 32))], more: true)
    let written = { (outcome: CommandResult.Outcome) in
      ClientReply.Body.written(CommandResult(revision: Revision(40), outcome: outcome))
    }
    let applied = written(.transaction(TransactionResult(succeeded: true, steps: [])))
    for (before, outcome) in [([], "not_applied"), ([page, applied], "unknown")] {
      try talk.request("DELETE", "/v1/websessions?user=ann")
      for reply in before + [page, written(.refused(.forbidden(.write)))] {
        talk.run()
        talk.node.reply(reply)
      }
      try #require(talk.node.asked.isEmpty)
      let response = try talk.response()
      #expect(response.status == 403 && response.member("error", "outcome") == outcome)
      #expect(response.text.contains("1 sessions were deleted") == !before.isEmpty)
    }
  }

  @Test("a request that is repeated begins no second session")
  mutating func once() throws {
    let first = try ask("POST", "/v1/websessions", "{}", header: "Idempotency-Key: k")
    let again = try ask("POST", "/v1/websessions", "{}", header: "Idempotency-Key: k")
    #expect(first.status == 200 && again.text == first.text)
    let other = try ask(
      "POST", "/v1/websessions", #"{"user":"ann"}"#, header: "Idempotency-Key: k")
    #expect(other.status == 422)
  }

  @Test("a request of several steps counts among those that wait, until it is answered or given up")
  mutating func inFlight() throws {
    var limits = Limits()
    limits.inFlight = 1
    let busy = try Conversation(FakeNode(), limits)
    let other = try busy.another()
    for isGivenUp in [true, false] {
      let client = try busy.another()
      try client.request("POST", "/v1/websessions")
      client.run()
      try other.request("GET", "/v1/kv/a")
      other.pass(.milliseconds(50))
      #expect(try other.response().status == 429)
      if isGivenUp { client.channel.close(promise: nil) } else { served.answer(client) }
      client.run()
      #expect(busy.server.gauges.inFlight == 0)
      busy.node.asked = []
    }
  }

  @Test(
    "bad input is refused",
    arguments: [
      ("POST", "", #"{"ttl":"0s"}"#, 400), ("POST", "", "[]", 400), ("GET", "/short", "", 404),
      ("POST", "", #"{"slots":2}"#, 400),
      ("PUT", "/0123456789abcdef0123456789abcdef", "{}", 400),
      ("GET", "/0123456789abcdef0123456789abcdeg", "", 404),
    ])
  mutating func badInput(
    _ method: String, _ path: String, _ body: String, _ status: Int
  ) throws {
    #expect(try ask(method, "/v1/websessions" + path, body).status == status)
  }
}
