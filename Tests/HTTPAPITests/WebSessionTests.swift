import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("/v1/websessions")
struct WebSessionTests {
  private let http: EmbeddedHTTPConnection
  private var backend = StoreBackend()

  init() throws { http = try EmbeddedHTTPConnection() }

  private mutating func send(
    _ method: String, _ target: String, _ body: String = "", header: String = "X-None: 1"
  ) throws -> ParsedResponse {
    try http.request(method, target, header, body: Array(body.utf8))
    backend.serve(http)
    return try http.response()
  }

  private mutating func createSession(_ body: String) throws -> String {
    try #require(try send("POST", "/v1/websessions", body).field("id"))
  }

  @Test("a session is created with a random ID, read, updated and deleted")
  mutating func lifecycle() throws {
    let created = try send("POST", "/v1/websessions", #"{"ttl":"10m","user":"ann","value":"v"}"#)
    let id = try #require(created.field("id"))
    #expect(id.utf8.count == 32 && created.text.hasSuffix(#""revision":2,"ttl_ms":600000}"#))
    let path = "/v1/websessions/\(id)"
    let read = try send("GET", path)
    #expect(read.text == #"{"id":"\#(id)","user":"ann","value":"v","revision":2}"#)
    #expect(read.headers["etag"] == "\"2\"")
    #expect(
      try send("PUT", path, #"{"value":"w"}"#, header: "If-Match: 2").text == #"{"revision":3}"#)
    let late = try send("PUT", path, #"{"value":"x"}"#, header: "If-Match: 2")
    let current = #""current":{"id":"\#(id)","user":"ann","value":"w","revision":3}}"#
    #expect(late.status == 412 && late.text.hasSuffix(current))
    #expect(try send("PUT", path, #"{"value":"y"}"#).status == 200)
    #expect(try send("DELETE", path).field("ended") == "1")
    for method in ["GET", "DELETE"] { #expect(try send(method, path).status == 404) }
    #expect(try send("PUT", path, #"{"value":"z"}"#).status == 404)
    #expect(backend.store.statistics.keys == 0)
  }

  @Test("not every access to a session writes a renewal")
  mutating func throttledRenewal() throws {
    let id = try createSession("")
    _ = try send("GET", "/v1/websessions/\(id)")
    let written = backend.store.appliedIndex
    for _ in 0..<5 { #expect(try send("GET", "/v1/websessions/\(id)").status == 200) }
    #expect(backend.store.appliedIndex == written)
    // The TTL is padded so that a session lasts its full time after an access that did not renew
    // it.
    #expect(backend.store.leases(after: nil).leases.first?.timeToLive == 2_025_000)
  }

  @Test("all sessions of a user end together, and nobody else's")
  mutating func endAll() throws {
    let ann = [try createSession(#"{"user":"ann"}"#), try createSession(#"{"user":"ann"}"#)]
    let others = [
      try createSession(#"{"user":"ann/x"}"#), try createSession(#"{"user":"anna"}"#),
      try createSession("{}"),
    ]
    let ended = try send("DELETE", "/v1/websessions?user=ann")
    #expect(ended.text == #"{"ended":2,"revision":7}"#)
    for id in ann { #expect(try send("GET", "/v1/websessions/\(id)").status == 404) }
    for id in others { #expect(try send("GET", "/v1/websessions/\(id)").status == 200) }
    #expect(try send("DELETE", "/v1/websessions").status == 400)
  }

  @Test("every route sees only the sessions under its prefix")
  mutating func prefixes() throws {
    let queries = ["", "prefix=shop/", "prefix=blog:"]
    var ids: [String] = []
    for query in queries {
      let created = try send("POST", "/v1/websessions?\(query)", #"{"user":"ann"}"#)
      ids.append(try #require(created.field("id")))
    }
    #expect(try send("GET", "/v1/kv?prefix=shop/&count_only").field("count") == "3")
    for (query, own) in zip(queries, ids) {
      for id in ids {
        let (path, status) = ("/v1/websessions/\(id)?\(query)", id == own ? 200 : 404)
        #expect(try send("GET", path).status == status)
        #expect(try send("PUT", path, #"{"value":"v"}"#).status == status)
        if id != own { #expect(try send("DELETE", path).status == 404) }
      }
    }
    #expect(try send("DELETE", "/v1/websessions?user=ann&prefix=blog:").field("ended") == "1")
    #expect(try send("DELETE", "/v1/websessions?user=ann").field("ended") == "1")
    #expect(try send("DELETE", "/v1/websessions/\(ids[1])?prefix=shop/").status == 200)
    #expect(backend.store.statistics.keys == 0)
  }

  @Test("an idempotency key does not return a session of another prefix")
  mutating func idempotentPrefix() throws {
    var statuses: [Int] = []
    for query in ["?prefix=a/", "?prefix=a/", "?prefix=b/", ""] {
      statuses.append(
        try send("POST", "/v1/websessions" + query, "{}", header: "Idempotency-Key: k").status)
    }
    #expect(statuses == [200, 200, 422, 422])
  }

  @Test("the longest prefix fits with the longest user name")
  mutating func longestPrefix() throws {
    let prefix = String(repeating: "/", count: Limits.sessionPrefixBytes)
    let body = #"{"user":"\#(String(repeating: "/", count: Limits.nameBytes))"}"#
    #expect(try send("POST", "/v1/websessions?prefix=\(prefix)", body).status == 200)
    #expect(try send("POST", "/v1/websessions?prefix=\(prefix)/", body).status >= 400)
  }

  @Test(
    "an ID is redacted under any prefix",
    arguments: ["websessions/@/user", "shop/websessions/@", "a:websessions-of/ann/@"])
  func redacted(template: String) {
    let id = String(repeating: "c", count: 32)
    let redacted = WebSession.redacted(Bytes(template.replacing("@", with: id).utf8))
    #expect(redacted == Bytes(template.replacing("@", with: "*").utf8))
    #expect(WebSession.redacted(Bytes("shop/\(id)".utf8)) == Bytes("shop/\(id)".utf8))
  }

  @Test("ending many sessions stops at a rejected write, and says what was applied before it")
  func endManyRejected() throws {
    let page = ClientReply.Body.found([.example(String(repeating: "a", count: 32))], more: true)
    let written = { (outcome: CommandResult.Outcome) in
      ClientReply.Body.written(CommandResult(revision: Revision(40), outcome: outcome))
    }
    let applied = written(.transaction(TransactionResult(succeeded: true, steps: [])))
    for (before, outcome) in [([], "not_applied"), ([page, applied], "unknown")] {
      try http.request("DELETE", "/v1/websessions?user=ann")
      for reply in before + [page, written(.refused(.forbidden(.write)))] {
        http.run()
        http.node.reply(reply)
      }
      try #require(http.node.pendingCalls.isEmpty)
      let response = try http.response()
      #expect(response.status == 403 && response.field("error", "outcome") == outcome)
      #expect(response.text.contains("1 sessions were deleted") == !before.isEmpty)
    }
  }

  @Test("a request that is repeated begins no second session")
  mutating func idempotentCreate() throws {
    let first = try send("POST", "/v1/websessions", "{}", header: "Idempotency-Key: k")
    let again = try send("POST", "/v1/websessions", "{}", header: "Idempotency-Key: k")
    #expect(first.status == 200 && again.text == first.text)
    let other = try send(
      "POST", "/v1/websessions", #"{"user":"ann"}"#, header: "Idempotency-Key: k")
    #expect(other.status == 422)
  }

  @Test("a multi-step request counts as in flight until it completes or is abandoned")
  mutating func inFlight() throws {
    var limits = Limits()
    limits.inFlight = 1
    let busy = try EmbeddedHTTPConnection(FakeNode(), limits)
    let other = try busy.openAnother()
    for isAbandoned in [true, false] {
      let client = try busy.openAnother()
      try client.request("POST", "/v1/websessions")
      client.run()
      try other.request("GET", "/v1/kv/a")
      other.advance(.milliseconds(50))
      #expect(try other.response().status == 429)
      if isAbandoned { client.channel.close(promise: nil) } else { backend.serve(client) }
      client.run()
      #expect(busy.server.metrics.inFlight == 0)
      busy.node.pendingCalls = []
    }
  }

  @Test(
    "bad input is refused",
    arguments: [
      ("POST", "", #"{"ttl":"0s"}"#, 400), ("POST", "", "[]", 400), ("GET", "/short", "", 404),
      ("POST", "", #"{"slots":2}"#, 400), ("POST", "?prefix=", "", 400),
      ("DELETE", "?user=ann&prefix=", "", 400), ("POST", "?prefix=shop", "", 400),
      ("PUT", "/0123456789abcdef0123456789abcdef", "{}", 400),
      ("GET", "/0123456789abcdef0123456789abcdeg", "", 404),
    ])
  mutating func badInput(
    _ method: String, _ path: String, _ body: String, _ status: Int
  ) throws {
    #expect(try send(method, "/v1/websessions" + path, body).status == status)
  }
}
