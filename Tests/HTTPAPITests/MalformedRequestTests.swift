import BinaryCodec
import ClientProtocol
import Determinism
import TestTraits
import Testing

@testable import HTTPAPI

@Suite("Malformed, truncated, oversized and HTTP/1.0 requests")
struct MalformedRequestTests {
  @Test(
    "what is not HTTP is answered 400 and the connection is closed",
    arguments: [
      "\u{16}\u{3}\u{1}\u{0}\r\n\r\n", "hello\r\n\r\n", "GET\r\n\r\n",
      "GET /livez HTTP/2.0\r\nHost: q\r\n\r\n", "GET /livez HTTP/1.1\r\nHost q\r\n\r\n",
      "GET /livez HTTP/1.1\r\n: x\r\n\r\n", "GET /livez HTTP/1.1\r\nHost: q\r\n folded\r\n\r\n",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: -1\r\n\r\n",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: 99999999999999999999\r\n\r\n",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nxy",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
      "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
    ])
  func malformed(_ text: String) throws {
    let http = try EmbeddedHTTPConnection()
    try http.send(text)
    let response = try http.response()
    #expect(response.status == 400)
    #expect(response.headers["connection"] == "close")
    #expect(response.field("error", "outcome") == "not_applied")
    #expect(http.node.pendingCalls.isEmpty)
    #expect(!http.isOpen)
    try http.request("GET", "/livez")
    #expect(try http.writes().isEmpty)
  }

  @Test("requests before the malformed one are answered first")
  func malformedLater() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", body: [1])
    try http.send("garbage\r\n\r\n")
    #expect(try http.writes().isEmpty)
    http.node.reply(.put(41))
    #expect(try http.responses().map(\.status) == [200, 400])
    #expect(!http.isOpen)
  }

  @Test("a truncated request is not executed", arguments: 1..<70)
  func truncated(_ cut: Int) throws {
    let text = "PUT /v1/kv/abc HTTP/1.1\r\nHost: quoin\r\nContent-Length: 10\r\n\r\n0123456789"
    let http = try EmbeddedHTTPConnection()
    try http.send(Array(Array(text.utf8).prefix(cut)))
    http.closeOutput()
    #expect(http.node.pendingCalls.isEmpty)
    #expect(try http.responses().allSatisfy { $0.status == 400 })
    #expect(!http.isOpen)
  }

  @Test("HTTP/1.0 is served, and closed unless it asks to be kept")
  func oldVersion() throws {
    let closed = try EmbeddedHTTPConnection()
    try closed.send("GET /livez HTTP/1.0\r\n\r\n")
    #expect(try closed.response().headers["connection"] == "close")
    #expect(!closed.isOpen)
    let kept = try EmbeddedHTTPConnection()
    try kept.send("GET /livez HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
    #expect(try kept.response().headers["connection"] == "keep-alive")
    #expect(kept.isOpen)
  }

  @Test("a request of HTTP/1.1 has one Host", arguments: ["", "Host: a\r\nHost: b\r\n"])
  func hosts(_ headers: String) throws {
    let http = try EmbeddedHTTPConnection()
    try http.send("GET /livez HTTP/1.1\r\n\(headers)\r\n")
    #expect(try http.response().status == 400)
  }

  @Test("an announced body above the limit is refused before it is read")
  func announcedBody() throws {
    let http = try EmbeddedHTTPConnection()
    let length = http.server.limits.valueBytes + 1
    try http.request("PUT", "/v1/kv/a", "Content-Length: \(length)")
    let response = try http.response()
    #expect(response.status == 413)
    #expect(response.text.contains("value_bytes"))
    #expect(response.headers["connection"] == "close")
    #expect(!http.isOpen)
  }

  @Test("a body of the limit is taken, one byte more in chunks is refused")
  func chunkedBody() throws {
    var limits = Limits()
    limits.valueBytes = 6
    let exact = try EmbeddedHTTPConnection(FakeNode(), limits)
    try exact.request("PUT", "/v1/kv/a", "Transfer-Encoding: chunked")
    try exact.send("3\r\nabc\r\n3\r\ndef\r\n0\r\n\r\n")
    #expect(exact.node.command == Command(.put(Put(key: [0x61], value: Bytes("abcdef".utf8)))))
    let over = try EmbeddedHTTPConnection(FakeNode(), limits)
    try over.request("PUT", "/v1/kv/a", "Transfer-Encoding: chunked")
    try over.send("3\r\nabc\r\n4\r\ndefg\r\n0\r\n\r\n")
    #expect(try over.response().status == 413)
    #expect(over.node.pendingCalls.isEmpty)
    #expect(over.server.metrics.bufferedBytes == 0)
  }

  @Test("an unused body is discarded, and the connection stays open")
  func unwantedBody() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("POST", "/nowhere", body: Array(repeating: 1, count: 5000))
    try http.request("GET", "/livez", body: [1, 2])
    #expect(try http.responses().map(\.status) == [404, 200])
    #expect(http.isOpen)
  }

  @Test("a request with an unused body gets one response, however the body ends")
  func unwantedBodyBreaks() throws {
    let head = "POST /nowhere HTTP/1.1\r\nHost: q\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhe"
    let malformed = try EmbeddedHTTPConnection()
    try malformed.send(head)
    try malformed.send("lloXX")
    #expect(try malformed.responses().map(\.status) == [404])
    #expect(!malformed.isOpen)
    let halfClosed = try EmbeddedHTTPConnection()
    try halfClosed.send(head)
    halfClosed.closeOutput()
    #expect(try halfClosed.responses().map(\.status) == [404])
    #expect(!halfClosed.isOpen)
  }

  @Test("headers too long, too many, or too much together are 431")
  func headers() throws {
    let long = "X-Long: " + String(repeating: "x", count: 33 << 10)
    let many = String(repeating: "X-A: b\r\n", count: 70)
    let tooLarge = String(repeating: "X-A: \(String(repeating: "y", count: 9000))\r\n", count: 6)
    for headers in [long + "\r\n", many, tooLarge] {
      let http = try EmbeddedHTTPConnection()
      try http.send("GET /livez HTTP/1.1\r\nHost: q\r\n\(headers)\r\n")
      #expect(try http.response().status == 431)
      #expect(!http.isOpen)
    }
  }

  @Test("an overlong path is rejected")
  func longPath() throws {
    let http = try EmbeddedHTTPConnection()
    try http.send("GET /v1/kv/" + String(repeating: "a", count: 64 << 10))
    #expect(try http.response().status == 431)
  }

  @Test(
    "invalid paths are rejected",
    arguments: [
      ("/v1/kv/%", 400), ("/v1/kv/%4", 400), ("/v1/kv/%zz", 400), ("/v1/kv/", 400),
      ("/v1/kv/a?raw=perhaps", 400), ("/v1/kv/a?%72aw", 400), ("/v1/kv/ü", 400),
      ("v1/kv/a", 400), ("/%76%31/kv/a", 404), ("/../v1/kv/a", 404),
    ])
  func paths(_ path: String, _ status: Int) throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", path)
    #expect(try http.response().status == status)
    #expect(http.node.pendingCalls.isEmpty)
  }

  @Test("a key may have dots, slashes, spaces and question marks, encoded or not")
  func oddKeys() throws {
    for (path, key) in [
      ("/v1/kv/..", ".."), ("/v1/kv//a//", "/a//"), ("/v1/kv/%20%3F%25", " ?%"),
      ("/v1/kv/a+b", "a+b"), ("http://host:1/v1/kv/k", "k"),
    ] {
      let http = try EmbeddedHTTPConnection()
      try http.request("GET", path)
      #expect(http.node.query?.range == .key(Bytes(key.utf8)))
    }
  }

  @Test("the first of several errors is reported")
  func firstError() throws {
    for (fields, status) in [
      (["Expect: tea", "If-Match: tomorrow", "If-Lock: a@1"], 417),
      (["If-Match: tomorrow", "Expect: tea"], 400), (["If-Lock: a", "Expect: tea"], 400),
    ] {
      let http = try EmbeddedHTTPConnection()
      try http.send(
        "GET /v1/kv/a HTTP/1.1\r\nHost: q\r\n" + fields.joined(separator: "\r\n") + "\r\n\r\n")
      #expect(try http.response().status == status)
    }
  }

  @Test("100 Continue is sent in pipeline order, and not for a rejected request")
  func expectContinue() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", body: [1])
    try http.request("PUT", "/v1/kv/b", "Expect: 100-continue", "Content-Length: 3")
    #expect(try http.writes().isEmpty)
    http.node.reply(.put(41))
    #expect(try http.responses().map(\.status) == [200, 100])
    try http.send("abc")
    http.node.reply(.put(42))
    #expect(try http.response().status == 200)
    try http.request("POST", "/v1/kv/b", "Expect: 100-continue", "Content-Length: 3")
    #expect(try http.response().status == 405)
    #expect(!http.isOpen)
  }

  @Test("unsupported or invalid Expect and condition headers are rejected, not ignored")
  func unsupported() throws {
    for (header, status) in [
      ("Expect: tea", 417), ("If-Lock: a", 400), ("Idempotency-Key:", 400),
      ("If-Match: tomorrow", 400), ("X-Min-Index: -1", 400),
    ] {
      let http = try EmbeddedHTTPConnection()
      try http.request("PUT", "/v1/kv/a", header, body: [1])
      #expect(try http.response().status == status)
      #expect(http.node.pendingCalls.isEmpty)
    }
  }

  @Test("an Upgrade header is ignored (RFC 9110, section 7.8)")
  func upgrade() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/livez", "Connection: Upgrade", "Upgrade: h2c")
    #expect(try http.response().status == 200)
    try http.request("GET", "/livez")
    #expect(try http.response().status == 200)
  }

  @Test(
    "unknown methods get 405, and the connection stays open", arguments: ["CONNECT", "get"])
  func methods(_ method: String) throws {
    let http = try EmbeddedHTTPConnection()
    try http.request(method, "/livez", body: Array("GET / HTTP/1.1".utf8))
    #expect(try http.response().status == 405)
    try http.request("GET", "/livez")
    #expect(try http.response().status == 200)
  }

  @Test(
    "randomly mutated requests neither crash the server nor leak accounted resources",
    .optimized)
  func mutatedInput() throws {
    let text =
      "PUT /v1/kv/a%20b?prev=1 HTTP/1.1\r\nHost: q\r\nIf-Match: 5\r\nContent-Length: 3\r\n\r\nabc"
      + "POST /v1/txn HTTP/1.1\r\nHost: q\r\nTransfer-Encoding: chunked\r\n\r\n"
      + "21\r\n{\"success\":[{\"put\":{\"key\":\"a\"}}]}\r\n0\r\n\r\n"
      + "GET /v1/kv?prefix=a&limit=5 HTTP/1.1\r\nHost: q\r\n\r\n"
    var random = SeededRandom(seed: 41)
    for _ in 0..<1500 {
      var bytes = Array(text.utf8)
      for _ in 0...random.below(2) {
        bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
      }
      let http = try EmbeddedHTTPConnection()
      http.node.response = .failed(.noQuorum)
      let middle = Int(random.below(UInt64(bytes.count)))
      try http.send(Array(bytes[..<middle]))
      try http.send(Array(bytes[middle...]))
      http.closeOutput()
      _ = try http.responses()
      #expect(!http.isOpen)
      #expect(http.server.metrics.bufferedBytes == 0)
      #expect(http.server.metrics.inFlight == 0)
    }
  }
}
