import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("/v1/kv/{key}")
struct KeyRoutesTests {
  @Test("a put carries the body's bytes under the decoded key, and is answered with its revision")
  func put() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a%2Fb%00%ff/c", body: [0, 255, 10])
    let put = Put(key: [0x61, 0x2f, 0x62, 0, 0xff, 0x2f, 0x63], value: [0, 255, 10])
    #expect(http.node.command == Command(.put(put)))
    #expect(try http.writes().isEmpty)
    http.node.reply(.put(41))
    let response = try http.response()
    #expect(response.status == 200)
    #expect(response.text == #"{"revision":41}"#)
    #expect(response.headers["etag"] == "\"41\"")
  }

  @Test("every response has term, index, revision and node headers")
  func replyHeaders() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .put(41)
    try http.request("PUT", "/v1/kv/a", body: [1])
    try http.request("GET", "/nowhere")
    for response in try http.responses() {
      #expect(response.headers["x-raft-term"] == "7")
      #expect(response.headers["x-raft-index"] == "41")
      #expect(response.headers["x-revision"] == "40")
      #expect(response.headers["x-node"] == "3")
      #expect(response.headers["date"]?.hasSuffix(" GMT") == true)
    }
  }

  @Test("an empty body puts an empty value")
  func emptyValue() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", "Content-Length: 0")
    #expect(http.node.command == Command(.put(Put(key: [0x61], value: []))))
  }

  @Test("a body in chunks is one value")
  func chunks() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", "Transfer-Encoding: chunked")
    for part in ["3\r\nabc\r\n", "2\r\nde", "\r\n0\r\n\r\n"] { try http.send(part) }
    #expect(http.node.command == Command(.put(Put(key: [0x61], value: Bytes("abcde".utf8)))))
  }

  @Test("a put accepts prev and timeout_ms")
  func putParameters() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a?prev=true&timeout_ms=250", body: [1])
    let put = Put(key: [0x61], value: [1], wantsPrevious: true)
    #expect(http.node.command == Command(.put(put)))
    #expect(http.node.pendingCalls[0].call.timeoutMilliseconds == 250)
    http.node.reply(.put(41, previous: .example("a")))
    #expect(try http.response().field("previous", "mod_revision") == "9")
  }

  @Test("a put can attach the key to a lease")
  func lease() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a?lease=12", body: [1])
    let put = Put(key: [0x61], value: [1], lease: LeaseID(12))
    #expect(http.node.command == Command(.put(put)))
    try http.request("PUT", "/v1/kv/a?lease=0", body: [1])
    http.node.reply(.put(41))
    #expect(try http.responses().map(\.status) == [200, 400])
  }

  @Test("a counter key may contain slashes and end in /add")
  func counter() throws {
    for (path, key) in [("a/b/add", "a/b"), ("a/add/add", "a/add")] {
      let http = try EmbeddedHTTPConnection()
      try http.request("POST", "/v1/kv/" + path)
      #expect(http.node.command == Command(.add(Increment(key: Bytes(key.utf8), amount: 1))))
    }
    let http = try EmbeddedHTTPConnection()
    try http.request("POST", "/v1/kv//add")
    #expect(try http.response().status == 400)
  }

  @Test(
    "If-Match and If-None-Match make a put a transaction",
    arguments: [
      ("If-Match: 9", Comparison.Relation.equal, Comparison.Target.modRevision(Revision(9))),
      ("If-Match: \"9\"", .equal, .modRevision(Revision(9))),
      ("if-match: *", .notEqual, .version(0)),
      ("If-None-Match: *", .equal, .version(0)),
      ("If-None-Match: \"9\"", .notEqual, .modRevision(Revision(9))),
      ("If-None-Match: 9", .notEqual, .modRevision(Revision(9))),
      // ETags as rewritten by compressing proxies.
      ("If-Match: W/\"9\"", .equal, .modRevision(Revision(9))),
      ("If-Match: \"9-gzip\"", .equal, .modRevision(Revision(9))),
    ])
  func conditions(
    _ header: String, _ relation: Comparison.Relation, _ target: Comparison.Target
  ) throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("PUT", "/v1/kv/a", header, body: [1])
    let condition = Comparison(range: .key([0x61]), relation: relation, target: target)
    let expected = Transaction(
      compare: [condition], success: [.put(Put(key: [0x61], value: [1]))],
      failure: [.range(RangeQuery(range: .key([0x61])))])
    #expect(http.node.command == Command(.transaction(expected)))
  }

  @Test("a conditional put returns the revision, or 412 with the current key")
  func conditionOutcomes() throws {
    let http = try EmbeddedHTTPConnection()
    for _ in 0..<2 { try http.request("PUT", "/v1/kv/a", "If-Match: 9", body: [1]) }
    http.node.reply(
      .written(
        CommandResult(
          revision: Revision(41),
          outcome: .transaction(
            TransactionResult(succeeded: true, steps: [.put(previous: nil)])))))
    http.run()
    let page = RangeResult(
      items: [.example("a")], count: 1, more: false, readRevision: Revision(41))
    http.node.reply(
      .written(
        CommandResult(
          revision: Revision(41),
          outcome: .transaction(TransactionResult(succeeded: false, steps: [.range(page)])))))
    let responses = try http.responses()
    #expect(responses[0].text == #"{"revision":41}"#)
    #expect(responses[1].status == 412)
    #expect(responses[1].field("error", "code") == "compare_failed")
    #expect(responses[1].field("error", "outcome") == "not_applied")
    #expect(responses[1].field("current", "mod_revision") == "9")
  }

  @Test("a get shows the key, its revisions and its lease")
  func get() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/kv/a", "X-Min-Index: 77")
    #expect(http.node.query == RangeQuery(range: .key([0x61])))
    #expect(http.node.pendingCalls[0].call.minIndex == LogIndex(77))
    http.node.reply(.found([.example("a")]))
    let response = try http.response()
    #expect(
      response.text
        == #"{"key":"a","value":"v","create_revision":5,"mod_revision":9,"version":2,"lease":0}"#)
    #expect(response.headers["etag"] == "\"9\"")
    #expect(response.headers["content-type"] == "application/json")
  }

  @Test("a binary value is returned in Base64, or raw on request")
  func binaryValue() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found([.example("a", [0xff, 0])])
    try http.request("GET", "/v1/kv/a")
    try http.request("GET", "/v1/kv/a?raw")
    try http.request("GET", "/v1/kv/a", "Accept: application/octet-stream")
    let responses = try http.responses()
    #expect(responses[0].field("value_b64") == "/wA=")
    for raw in responses[1...] {
      #expect(raw.body == [0xff, 0])
      #expect(raw.headers["content-type"] == "application/octet-stream")
    }
  }

  @Test("a get accepts revision and consistency")
  func getParameters() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/kv/a?revision=30&consistency=stale")
    let query = RangeQuery(range: .key([0x61]), revision: Revision(30))
    #expect(http.node.pendingCalls[0].call.request == .read(query, .stale))
  }

  @Test("a key that does not exist is 404")
  func missing() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found([])
    try http.request("GET", "/v1/kv/a")
    let response = try http.response()
    #expect(response.status == 404)
    #expect(response.field("error", "code") == "not_found")
  }

  @Test("HEAD tells the length and sends no body")
  func head() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found([.example("a")])
    try http.request("HEAD", "/v1/kv/a?raw")
    let response = try http.response(toHead: true)
    #expect(response.status == 200)
    #expect(response.headers["content-length"] == "1")
  }

  @Test("a delete says how many keys it deleted")
  func delete() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("DELETE", "/v1/kv/a?prev")
    let delete = Delete(range: .key([0x61]), wantsPrevious: true)
    #expect(http.node.command == Command(.delete(delete)))
    http.node.reply(
      .written(
        CommandResult(
          revision: Revision(41), outcome: .deleted(count: 1, previous: [.example("a")]))))
    let response = try http.response()
    #expect(response.text.hasPrefix(#"{"deleted":1,"revision":41,"previous":[{"key":"a","#))
  }

  @Test("a key as long as the limit is taken, one byte more is refused with the limit's name")
  func keyLimit() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found([])
    let longest = String(repeating: "%41", count: http.server.limits.keyBytes)
    try http.request("GET", "/v1/kv/" + longest)
    #expect(try http.response().field("error", "code") == "not_found")
    try http.request("GET", "/v1/kv/" + longest + "A")
    let response = try http.response()
    #expect(response.status == 413)
    #expect(response.text.contains("key_bytes"))
  }

  @Test("errors carry their code, outcome and the leader", arguments: ClientError.Code.allCases)
  func errors(_ code: ClientError.Code) throws {
    let http = try EmbeddedHTTPConnection()
    let leader = LeaderHint(id: NodeID(2), client: "127.0.0.1:7382")
    http.node.response = .failed(code, outcome: .unknown, leader: leader)
    try http.request("PUT", "/v1/kv/a", body: [1])
    let response = try http.response()
    #expect(response.status == HTTPStatusMapping.status(of: code))
    #expect(response.status >= 400)
    #expect(response.field("error", "code") == code.rawValue)
    #expect(response.field("error", "outcome") == "unknown")
    #expect(response.field("error", "retryable") == "true")
    #expect(response.field("error", "leader", "client") == "127.0.0.1:7382")
    #expect((response.headers["retry-after"] != nil) == [429, 503].contains(response.status))
  }
}
