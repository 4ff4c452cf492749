import BinaryCodec
import ClientProtocol
import Testing

@testable import HTTPAPI

@Suite("Leases and idempotent writes")
struct LeaseRoutesTests {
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

  @Test("a lease is granted, renewed, read, listed and revoked")
  mutating func lifecycle() throws {
    let granted = try send("POST", "/v1/leases", #"{"ttl":"10s"}"#)
    let lease = try #require(granted.field("lease"))
    #expect(granted.text == #"{"lease":\#(lease),"ttl_ms":10000}"#)
    #expect(try send("PUT", "/v1/kv/a?lease=\(lease)", "x").status == 200)
    #expect(try send("POST", "/v1/leases/\(lease)/renew").text == granted.text)
    #expect(
      try send("GET", "/v1/leases/\(lease)").text
        == #"{"lease":\#(lease),"ttl_ms":10000,"left_ms":10000,"keys":[{"key":"a"}],"more":false}"#)
    #expect(
      try send("GET", "/v1/leases").text
        == #"{"more":false,"leases":[{"lease":\#(lease),"ttl_ms":10000,"left_ms":10000}]}"#)
    #expect(
      try send("POST", "/v1/leases/renew", #"{"leases":[\#(lease),99]}"#).text
        == #"{"ttl_ms":[10000,0]}"#)
    #expect(try send("GET", "/v1/leases/renew").status == 405)
    #expect(try send("DELETE", "/v1/leases/\(lease)").text == granted.text)
    #expect(try send("GET", "/v1/kv/a").status == 404)
    for (method, path) in [("GET", ""), ("DELETE", ""), ("POST", "/renew")] {
      let gone = try send(method, "/v1/leases/\(lease)\(path)")
      #expect(gone.status == 404 && gone.field("error", "code") == "lease_not_found")
    }
  }

  @Test("the keys of a lease come page by page")
  mutating func manyKeys() throws {
    let lease = try #require(try send("POST", "/v1/leases", #"{"ttl":"10s"}"#).field("lease"))
    let id = LeaseID(try #require(UInt64(lease)))
    for number in 1000..<2001 {
      let put = Put(key: Bytes("\(number)".utf8), value: [], lease: id)
      _ = backend.serve(.write(Command(.put(put)).encoded()[...]))
    }
    let first = try send("GET", "/v1/leases/\(lease)")
    #expect(first.field("more") == "true" && first.text.contains(#"{"key":"1999"}]"#))
    let rest = try send("GET", "/v1/leases/\(lease)?after=1999")
    #expect(rest.text.hasSuffix(#""keys":[{"key":"2000"}],"more":false}"#))
  }

  @Test("a key may have a time to live of its own")
  mutating func timeToLive() throws {
    #expect(try send("PUT", "/v1/kv/a?ttl=30s", "x").text == #"{"revision":2}"#)
    let lease = try #require(try send("GET", "/v1/kv/a").field("lease"))
    #expect(try send("GET", "/v1/leases/\(lease)").field("ttl_ms") == "30000")
    #expect(try send("PUT", "/v1/kv/a?ttl=10", "x").status == 400)
  }

  @Test(
    "below level 7 a TTL is a duration string or milliseconds, and at least one second",
    arguments: [
      (#"{"ttl":10000}"#, 200), (#"{"ttl":"1m"}"#, 200), (#"{"ttl":"10"}"#, 400),
      (#"{"ttl":"0s"}"#, 400), (#"{"ttl":-5}"#, 400), (#"{"ttl":null}"#, 400), ("{}", 400),
      ("", 400), (#"{"ttl":"10s","wait":"1s"}"#, 400), (#"{"ttl":"10s","ttl":"20s"}"#, 400),
      (#"{"ttl":"99999999999999999d"}"#, 400), (#"{"ttl":18446744073709551615}"#, 200),
    ])
  mutating func ttlFormats(_ body: String, _ status: Int) throws {
    #expect(try send("POST", "/v1/leases", body).status == status)
  }

  @Test("listing leases after the largest ID does not overflow")
  mutating func largeNumber() throws {
    #expect(
      try send("GET", "/v1/leases?after=18446744073709551615").text
        == #"{"more":false,"leases":[]}"#
    )
  }

  @Test("an idempotent write applies once; a different write with its key gets 422")
  mutating func idempotentWrite() throws {
    let first = try send("POST", "/v1/kv/n/add", #"{"by":5}"#, header: "Idempotency-Key: a b/c")
    #expect(first.text == #"{"value":5,"revision":2}"#)
    let again = try send("POST", "/v1/kv/n/add", #"{"by":5}"#, header: "Idempotency-Key: a b/c")
    #expect(again.text == first.text)
    try http.request("POST", "/v1/kv/n/add", "Idempotency-Key: a b/c", body: Array("{}".utf8))
    backend.serve(http)
    let bytes = try http.writes().flatMap { $0 }
    #expect(bytes.starts(with: "HTTP/1.1 422 Unprocessable Content\r\n".utf8))
    #expect(
      try send("GET", "/v1/operations/a%20b%2Fc").text == #"{"outcome":"applied","revision":2}"#)
  }

  @Test("a write whose condition failed is reported as not applied")
  mutating func failedCondition() throws {
    try http.request("PUT", "/v1/kv/a", "If-Match: 7", "Idempotency-Key: k", body: [1])
    backend.serve(http)
    #expect(try http.response().status == 412)
    #expect(try send("GET", "/v1/operations/k").text == #"{"outcome":"not_applied"}"#)
  }

  @Test("a write settled as not applied can no longer be applied")
  mutating func settled() throws {
    #expect(try send("GET", "/v1/operations/k").text == #"{"outcome":"unknown"}"#)
    #expect(
      try send("GET", "/v1/operations/k?sent_ms_ago=3600000").text == #"{"outcome":"forgotten"}"#)
    #expect(try send("POST", "/v1/operations/k").text == #"{"outcome":"not_applied"}"#)
    let late = try send("PUT", "/v1/kv/a", "x", header: "Idempotency-Key: k")
    #expect(late.status == 409 && late.field("error", "code") == "settled")
  }

  @Test(
    "an unsupported or invalid header is rejected without side effects",
    arguments: [
      ("POST", "/v1/cluster/leader/transfer", "Idempotency-Key: k"),
      ("POST", "/v1/vip/announce", "Idempotency-Key: k"), ("GET", "/v1/kv/a", "If-Lock: a@1"),
      ("POST", "/v1/snapshot", "If-Lock: a@1"), ("PUT", "/v1/kv/a", "If-Lock: a"),
      ("PUT", "/v1/kv/a", "Idempotency-Key:"),
    ])
  mutating func unsupportedHeader(_ method: String, _ target: String, _ header: String) throws {
    #expect(try send(method, target, header: header).status == 400)
    #expect(http.node.announcements == 0)
  }

  @Test("a read ignores Idempotency-Key")
  mutating func readWithIdempotencyKey() throws {
    #expect(try send("GET", "/v1/kv/a", header: "Idempotency-Key: k").status == 404)
  }

  @Test("an overlong name gets 413", arguments: ["operations", "locks"])
  mutating func longName(_ path: String) throws {
    let name = String(repeating: "n", count: 1025)
    #expect(try send("GET", "/v1/\(path)/\(name)").status == 413)
  }
}
