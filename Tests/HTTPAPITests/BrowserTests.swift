import ClientProtocol
import NIOCore
import NIOEmbedded
import TestTraits
import Testing

@testable import HTTPAPI

@Suite("Cross-origin and DNS rebinding protection", .serialized, .realTime)
struct BrowserTests {
  private static func connect(_ names: [String] = []) throws -> EmbeddedHTTPConnection {
    let http = try EmbeddedHTTPConnection(FakeNode(), Limits(), AllowedHosts(names))
    http.listener.validatesHost = true
    http.node.response = .put(41)
    return http
  }

  private static func status(
    _ host: String, _ headers: String..., target: String = "/v1/kv/a", names: [String] = []
  ) throws -> Int {
    let http = try connect(names)
    let lines = headers.map { $0 + "\r\n" }.joined()
    try http.send("PUT \(target) HTTP/1.1\r\nHost: \(host)\r\n\(lines)\r\n")
    return try http.response().status
  }

  @Test(
    "IP addresses and localhost are always accepted as Host",
    arguments: [
      "127.0.0.1:7381", "127.0.0.100", "10.0.0.1:80", "[::1]:7381", "[::1]", "localhost:7381",
      "LocalHost", "localhost.:7381", "kv.localhost",
    ])
  func own(host: String) throws { #expect(try Self.status(host) == 200) }

  @Test(
    "an unknown host name is rejected",
    arguments: [
      "evil.example", "evil.example:7381", "127.0.0.1.evil.example", "localhost.evil.example",
      "127.0.0.1@evil.example", "127.0.0.256", "evillocalhost", "", "quoin",
    ])
  func foreign(host: String) throws { #expect(try Self.status(host) == 403) }

  @Test("configured host names are accepted")
  func configured() throws {
    #expect(try Self.status("KV.example.com:7379", names: ["kv.Example.com"]) == 200)
    #expect(try Self.status("other.example.com", names: ["kv.example.com"]) == 403)
  }

  @Test("cross-origin requests are rejected, same-origin requests are accepted")
  func origins() throws {
    let host = "127.0.0.1:7381"
    #expect(try Self.status(host, "Origin: http://127.0.0.1:7381") == 200)
    #expect(try Self.status("localhost:7381", "Origin: http://LOCALHOST:7381") == 200)
    for origin in [
      "http://evil.example", "http://127.0.0.1:3000", "http://127.0.0.1", "null", "",
      "http://localhost:7381", "http://127.0.0.1:7381.evil.example", "file://",
    ] {
      #expect(try Self.status(host, "Origin: \(origin)") == 403, "\(origin)")
    }
  }

  /// The status of a request to a listener that validates no host names by itself.
  private static func networkStatus(
    _ request: String, _ host: String, _ headers: [String], at local: String = "10.0.0.1"
  ) throws -> Int {
    let http = try EmbeddedHTTPConnection(FakeNode())
    http.channel.localAddress = try SocketAddress(ipAddress: local, port: 7379)
    http.node.response = .put(41)
    try http.send(
      "\(request) HTTP/1.1\r\nHost: \(host)\r\n\(headers.map { $0 + "\r\n" }.joined())\r\n")
    return try http.response().status
  }

  @Test(
    "a network listener rejects other origins' pages",
    arguments: [
      ("PUT /v1/kv/a", ["Origin: http://page.example"], 403),
      ("POST /v3/kv/range", ["Origin: null"], 403),
      ("GET /v1/kv/a?raw", ["Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: script"], 403),
      ("GET /metrics", ["Sec-Fetch-Site: same-site", "Sec-Fetch-Dest: image"], 403),
      ("GET /", ["Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: iframe"], 403),
      ("POST /v1/txn", ["Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document"], 403),
      ("GET /", ["Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document"], 200),
      ("GET /", ["Sec-Fetch-Site: none"], 200),
      ("PUT /v1/kv/a", ["Origin: http://10.0.0.1:7379"], 200),
      ("PUT /v1/kv/a", ["Origin: https://proxy.example", "Sec-Fetch-Site: same-origin"], 200),
    ])
  func otherOrigins(request: String, headers: [String], status: Int) throws {
    #expect(try Self.networkStatus(request, "10.0.0.1:7379", headers) == status)
  }

  @Test(
    "a network listener accepts an unknown name from programs, but not from browsers",
    arguments: [
      (["User-Agent: Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"], 403),
      (["User-Agent: curl/8.5.0", "Accept-Language: *"], 403),
      (["Origin: http://kv.example"], 403), (["Referer: http://kv.example/"], 403),
      (["Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors"], 403),
      ([], 200), (["User-Agent: Go-http-client/1.1"], 200),
      (["User-Agent: node", "Accept-Language: *", "Sec-Fetch-Mode: cors"], 200),
      (["User-Agent: Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.0"], 200),
    ])
  func rebinding(headers: [String], status: Int) throws {
    #expect(try Self.networkStatus("PUT /v1/kv/a", "kv.example", headers) == status)
  }

  @Test("a wildcard listener validates the name of a connection to a loopback address")
  func wildcard() throws {
    #expect(try Self.networkStatus("PUT /v1/kv/a", "kv.example", [], at: "127.0.0.1") == 403)
    #expect(try Self.networkStatus("PUT /v1/kv/a", "localhost", [], at: "127.0.0.1") == 200)
  }

  @Test("responses tell browsers to withhold them", arguments: ["/", "/livez", "/nowhere"])
  func resourcePolicy(path: String) throws {
    let http = try Self.connect()
    try http.send("GET \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n")
    let headers = try http.response().headers
    #expect(headers["x-content-type-options"] == "nosniff")
    #expect(headers["cross-origin-resource-policy"] == "same-origin")
  }

  @Test("the host of an absolute target overrides the Host header")
  func absolute() throws {
    let host = "127.0.0.1:7381"
    #expect(try Self.status(host, target: "http://evil.example/v1/kv/a") == 403)
    #expect(try Self.status("evil.example", target: "HTTP://127.0.0.1:7381/v1/kv/a") == 200)
  }

  @Test("the refusal says what to do")
  func rejectionMessage() throws {
    let http = try Self.connect()
    try http.send("GET /livez HTTP/1.1\r\nHost: kv.example.com\r\n\r\n")
    let response = try http.response()
    #expect(response.field("error", "message")?.contains("http.names") == true)
    #expect(http.isOpen)
  }

  @Test("non-loopback listeners check every Host only if names are configured")
  func networks() throws {
    let loopback = ["127.0.0.1", "127.0.0.100", "::1", "::ffff:127.0.0.1"]
    for text in loopback + ["10.0.0.1", "0.0.0.0", "fd77::1", "::"] {
      let address = try SocketAddress(ipAddress: text, port: 7379)
      #expect(AllowedHosts().isEnforced(on: address) == loopback.contains(text), "\(text)")
      #expect(AllowedHosts(["a"], enforceOnAllListeners: true).isEnforced(on: address))
    }
  }

  @Test("a listener on a loopback address refuses on a real socket")
  func socket() async throws {
    let server = try await LoopbackServer()
    let client = try LoopbackClient(try await server.listen())
    client.send("GET /livez HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n")
    #expect(
      try ParsedResponse.all(in: client.receiveAll().bytes, toHead: false).map(\.status) == [403])
    try await server.drain()
  }
}
