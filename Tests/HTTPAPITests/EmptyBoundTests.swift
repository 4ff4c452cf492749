import ClientProtocol
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("An empty bound, as from an unset variable")
struct EmptyBoundTests {
  private func send(_ method: String, _ target: String, _ body: String = "", level: UInt8) throws
    -> EmbeddedHTTPConnection
  {
    let http = try EmbeddedHTTPConnection()
    http.server.group.level = FeatureLevel(level)
    try http.request(method, target, body: Array(body.utf8))
    return http
  }

  @Test("deletes nothing at level 7", arguments: [6, 7] as [UInt8])
  func delete(level: UInt8) throws {
    let step = #"{"success":[{"delete":{"start":"","end":"m"}}]}"#
    for http in [
      try send("DELETE", "/v1/kv?start=&end=m", level: level),
      try send("POST", "/v1/txn", step, level: level),
    ] {
      try #require(http.node.pendingCalls.isEmpty == (level == 7))
      if level == 7 { #expect(try http.response().text.contains("start is empty")) }
    }
    let range = KeyRange(start: [], end: .before([UInt8(ascii: "m")]))
    let open = try send("DELETE", "/v1/kv?end=m", level: level)
    #expect(open.node.command == Command(.delete(Delete(range: range))))
  }

  @Test("grants nothing at level 7", arguments: [#""prefix":"""#, #""start":"","end":"m""#])
  func permit(keys: String) throws {
    let (target, body) = ("/v1/roles/web/permit", #"{"access":"read",\#(keys)}"#)
    #expect(try send("POST", target, body, level: 6).node.command != nil)
    let rejected = try send("POST", target, body, level: 7)
    try #require(rejected.node.pendingCalls.isEmpty)
    #expect(try rejected.response().text.contains("start is empty"))
    let all = try send("POST", target, #"{"access":"read","all":true}"#, level: 7)
    #expect(
      all.node.command == Command(.auth([.permit(role: "web", Permission(.read, on: .all))])))
  }
}
