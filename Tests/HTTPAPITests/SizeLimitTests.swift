import ClientProtocol
import Testing

@testable import HTTPAPI

@Suite("/v1 rejects fields that are too large to decode from the log")
struct SizeLimitTests {
  private static func text(_ count: Int, of letter: Character = "k") -> String {
    String(repeating: letter, count: count)
  }

  /// Returns the status of the rejection, or nil if the request reached the node.
  private func rejection(_ path: String, _ body: String) throws -> Int? {
    let http = try EmbeddedHTTPConnection()
    try http.request("POST", path, body: Array(body.utf8))
    return http.node.pendingCalls.isEmpty ? try http.response().status : nil
  }

  @Test("a permission's bounds are limited as keys are, but a longer one can be removed")
  func permission() throws {
    let (longest, longer) = (Self.text(SizeLimits.boundBytes), Self.text(SizeLimits.boundBytes + 1))
    for member in ["key", "prefix", "start", "end"] {
      let body = { (bound: String) in #"{"\#(member)":"\#(bound)","access":"read"}"# }
      #expect(try rejection("/v1/roles/r/permit", body(longest)) == nil)
      #expect(try rejection("/v1/roles/r/permit", body(longer)) == 413)
      #expect(try rejection("/v1/roles/r/forbid", #"{"\#(member)":"\#(longer)"}"#) == nil)
    }
  }

  @Test("a name or a list of roles that the log cannot hold is a bad request")
  func names() throws {
    let name = Self.text(129)
    #expect(try rejection("/v1/roles", #"{"name":"\#(name)"}"#) == 400)
    #expect(try rejection("/v1/users", #"{"name":"\#(name)"}"#) == 400)
    #expect(try rejection("/v1/users/\(name)/password", #"{"password":"p"}"#) == 400)
    #expect(try rejection("/v1/users/u/grant", #"{"role":"\#(name)"}"#) == 400)
    let roles = Array(repeating: "r", count: 1000)
    #expect(try rejection("/v1/users", #"{"name":"u","roles":\#(roles)}"#) == 400)
    #expect(try rejection("/v1/users", #"{"name":"u","roles":[""]}"#) == 400)
  }

  @Test("a member's address is limited as a whole, also where zeros pad its port")
  func memberAddress() throws {
    let body = { (peer: String) in #"{"id":2,"peer":"\#(peer)","client":"a:1","disk":"d1f2e"}"# }
    #expect(try rejection("/v1/cluster/members", body("[\(Self.text(253))]:65535")) == nil)
    #expect(try rejection("/v1/cluster/members", body("a:\(Self.text(400, of: "0"))1")) == 413)
  }

  @Test("a range in a transaction can begin after the longest key")
  func paging() throws {
    let start = Self.text(SizeLimits.keyBytes) + #"\u0000"#
    #expect(try rejection("/v1/txn", #"{"success":[{"range":{"start":"\#(start)"}}]}"#) == nil)
  }

  @Test("a request that settles its own idempotency key is passed on without that key")
  func ownKey() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("POST", "/v1/operations/x", "Idempotency-Key: x")
    #expect(http.node.command == Command(.settle([0x78], sentAgo: 0)))
  }
}
