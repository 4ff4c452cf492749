import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("Caches, proxies and libraries between client and node")
struct ProxyTests {
  private static func get(_ headers: String..., missing: Bool = false) throws -> ParsedResponse {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found(missing ? [] : [.example("a")])
    let lines = headers.map { $0 + "\r\n" }.joined()
    try http.send("GET /v1/kv/a HTTP/1.1\r\nHost: q\r\n\(lines)\r\n")
    return try http.response()
  }

  @Test("caches must revalidate every response")
  func caching() throws {
    for missing in [false, true] {
      let response = try Self.get(missing: missing)
      #expect(response.headers["cache-control"] == "no-cache")
      #expect(response.headers["vary"] == "Accept")
    }
  }

  @Test(
    "a matching If-None-Match gets 304",
    arguments: [
      #"If-None-Match: "9""#, "If-None-Match: 9", #"If-None-Match: W/"9""#,
      #"If-None-Match: "9-gzip""#, #"If-None-Match: "7", W/"9""#, "If-None-Match: *",
      "If-None-Match: \"7\"\r\nIf-None-Match: \"9\"",
    ])
  func notModified(_ header: String) throws {
    let response = try Self.get(header)
    #expect(response.status == 304 && response.body.isEmpty)
    #expect(response.headers["etag"] == "\"9\"" && response.headers["content-length"] == nil)
    #expect(response.headers["cache-control"] == "no-cache")
  }

  @Test("a non-matching If-None-Match gets the full response")
  func modified() throws {
    for header in [#"If-None-Match: "8""#, #"If-None-Match: "x", "y""#, "If-None-Match: tea"] {
      #expect(try Self.get(header).status == 200)
      #expect(try Self.get(header, missing: true).status == 404)
    }
  }

  @Test("If-Match is a condition of a get, too")
  func match() throws {
    #expect(try Self.get("If-Match: 9").status == 200)
    #expect(try Self.get("If-Match: *").status == 200)
    let response = try Self.get("If-Match: 8")
    #expect(response.status == 412 && response.field("current", "mod_revision") == "9")
  }

  @Test("unsupported conditions are rejected, except If-None-Match on a GET")
  func unsupportedHeader() throws {
    for (method, target, header, status) in [
      ("GET", "/livez", #"If-None-Match: "9""#, 200), ("GET", "/livez", "If-Match: 9", 400),
      ("POST", "/v1/txn", "If-Match: 9", 400), ("DELETE", "/v1/kv?prefix=a", "If-Match: 9", 400),
      ("DELETE", "/v1/kv?prefix=a", #"If-None-Match: "9""#, 400),
      ("PUT", "/v1/kv/a", "If-None-Match: tea", 400),
      ("PUT", "/v1/kv/a", "If-None-Match: 1\r\nIf-Match: 2", 400),
    ] {
      let http = try EmbeddedHTTPConnection()
      try http.request(method, target, header)
      #expect(try http.response().status == status, "\(method) \(target) \(header)")
      #expect(http.node.pendingCalls.isEmpty)
    }
  }

  @Test("If-None-Match is limited to as many ETags as a transaction has comparisons")
  func manyTags() throws {
    for (count, isAccepted) in [(128, true), (129, false)] {
      let http = try EmbeddedHTTPConnection()
      let tags = (1...count).map(String.init).joined(separator: ",")
      try http.request("PUT", "/v1/kv/a", "If-None-Match: \(tags)", body: [1])
      #expect(http.node.pendingCalls.isEmpty != isAccepted)
    }
  }

  @Test(
    "JSON is sent unless Accept explicitly prefers application/octet-stream",
    arguments: [
      ("application/octet-stream", true), ("APPLICATION/octet-stream;q=0.5", true),
      ("application/octet-stream, */*;q=0.8", true), ("*/*", false), ("*/*;q=0.8", false),
      ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", false),
      ("application/json, application/octet-stream", false),
      ("application/octet-stream;q=0.4, application/json;q=.5", false),
      ("application/json;q=0.4\r\nAccept: application/octet-stream", true),
      ("application/octet-stream;q=0", false), ("application/octet-stream;q=x", false), ("", false),
      ("text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2", false),
    ])
  func accept(_ value: String, _ isRaw: Bool) throws {
    let response = try Self.get("Accept: \(value)")
    #expect((response.headers["content-type"] == "application/octet-stream") == isRaw)
  }

  @Test(
    "any Content-Type is accepted, but compressed and multipart bodies get 415",
    arguments: [
      ("Content-Type: application/x-www-form-urlencoded", 200),
      ("Content-Type: application/json; charset=ISO-8859-1", 200), ("Content-Type:", 200),
      ("Content-Encoding: identity", 200), ("Content-Encoding: gzip", 415),
      ("Content-Type: multipart/form-data; boundary=x", 415), ("Expect:", 200),
      ("Range: bytes=0-1", 200), ("If-Modified-Since: Sun, 06 Nov 1994 08:49:37 GMT", 200),
    ])
  func bodies(_ header: String, _ status: Int) throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .put(41)
    try http.request("PUT", "/v1/kv/a", header, body: [1])
    #expect(try http.response().status == status)
    #expect(http.isOpen)
  }

  @Test("the larger of two X-Min-Index headers applies")
  func minIndex() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/kv/a", "X-Min-Index: 77", "X-Min-Index: 5")
    #expect(http.node.pendingCalls[0].call.minIndex?.number == 77)
  }

  @Test("an absolute target without a path is the root")
  func absolute() throws {
    for target in ["http://q", "HTTPS://q/", "http://q:7379"] {
      let http = try EmbeddedHTTPConnection()
      try http.request("GET", target)
      #expect(try http.response().field("service") == "quoin")
    }
  }

  @Test("encoded slashes protect a key from path normalization")
  func encodedKeys() throws {
    for (path, key) in [("/v1/kv/a%2F..%2Fb", "a/../b"), ("/v1/kv/a%2F%2Fb", "a//b")] {
      let http = try EmbeddedHTTPConnection()
      try http.request("GET", path)
      #expect(http.node.query?.range == .key(Bytes(key.utf8)))
    }
  }
}
