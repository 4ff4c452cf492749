import BinaryCodec
import ClientProtocol
import Determinism
import Testing

@testable import HTTPAPI

@Suite("/v1/kv?prefix=")
struct RangeRoutesTests {
  private func query(_ text: String) throws -> RangeQuery? {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/kv" + text)
    return http.node.query
  }

  @Test("a page has limits even when the client names none")
  func defaults() throws {
    let query = try query("")
    #expect(query == RangeQuery(range: .all, limit: 1000, maxBytes: 1 << 20))
  }

  @Test("every parameter is mapped to the query")
  func parameters() throws {
    let query = try query(
      "?start=a&end=b%00&limit=5&max_bytes=100&keys_only&order=descending&revision=9")
    let range = KeyRange(start: [0x61], end: .before([0x62, 0]))
    #expect(
      query
        == RangeQuery(
          range: range, revision: Revision(9), order: .descending, content: .keysOnly, limit: 5,
          maxBytes: 100))
  }

  @Test("a plus sign in a query is a space, as forms and libraries write it, and %2B a plus sign")
  func plus() throws {
    #expect(try query("?prefix=my+app/%2b%20")?.range == .prefix(Bytes("my app/+ ".utf8)))
  }

  @Test("a cursor continues after the last key, at the same revision")
  func paging() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found([.example("a"), .example("b")], count: 5, more: true)
    try http.request("GET", "/v1/kv?prefix=&limit=2")
    let page = try http.response()
    #expect(page.field("count") == "5")
    #expect(page.field("more") == "true")
    let cursor = try #require(page.field("cursor"))
    http.node.response = nil
    try http.request("GET", "/v1/kv?prefix=&limit=2&cursor=\(cursor)")
    #expect(http.node.query?.after == Bytes("b".utf8))
    #expect(http.node.query?.revision == Revision(40))
    // The node does not count again: the cursor carries the total.
    http.node.reply(.found([.example("c")], count: 0, more: true))
    let next = try http.response()
    #expect(next.field("count") == "5")
    #expect(try PageCursor(text: Bytes(try #require(next.field("cursor")).utf8)).count == 5)
  }

  @Test("the last page has no cursor, a page of keys no values, a count no items")
  func forms() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = .found([.example("a")])
    try http.request("GET", "/v1/kv?prefix=a")
    try http.request("GET", "/v1/kv?prefix=a&keys_only")
    try http.request("GET", "/v1/kv?prefix=a&count_only")
    let responses = try http.responses()
    #expect(responses[0].field("cursor") == nil)
    #expect(responses[0].text.contains(#""value":"v""#))
    #expect(!responses[1].text.contains("value"))
    #expect(responses[2].text == #"{"revision":40,"count":1,"more":false}"#)
  }

  @Test("a cursor round-trips with arbitrary key bytes")
  func cursors() throws {
    var random = SeededRandom(seed: 31)
    for _ in 0..<500 {
      let key = (0...random.below(20)).map { _ in UInt8(random.below(256)) }
      let cursor = PageCursor(
        revision: Revision(random.next()), count: random.next(), lastKey: key[...])
      #expect(try PageCursor(text: cursor.text[...]) == cursor)
      #expect(cursor.text.allSatisfy { $0 != 0x2b && $0 != 0x2f && $0 != 0x3d })
    }
  }

  @Test(
    "invalid range queries are rejected",
    arguments: [
      "?prefix=a&start=b", "?start=b&end=a", "?start=a&end=a", "?limit=0", "?limit=10001",
      "?limit=x", "?limit=", "?limit=99999999999999999999", "?order=up", "?keys_only=maybe",
      "?cursor=", "?cursor=!!", "?cursor=AAAA", "?prefix=a&prefix=b", "?prefx=a", "?raw",
      "?consistency=eventual", "?timeout_ms=0", "?timeout_ms=60001", "?prefix=%zz", "?prefix=%4",
    ])
  func rejections(_ query: String) throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/kv" + query)
    let response = try http.response()
    #expect(response.status == 400)
    #expect(response.field("error", "outcome") == "not_applied")
    #expect(http.node.pendingCalls.isEmpty)
    #expect(http.isOpen)
  }

  @Test("a range delete must say which keys")
  func delete() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("DELETE", "/v1/kv?prefix=a")
    #expect(http.node.command == Command(.delete(Delete(range: .prefix([0x61])))))
  }

  @Test("deleting all keys requires all=true")
  func deleteAll() throws {
    for query in ["", "?prefix=", "?start=", "?prefix=&all=false", "?all=true&prefix=a"] {
      let http = try EmbeddedHTTPConnection()
      try http.request("DELETE", "/v1/kv" + query)
      let response = try http.response()
      #expect(response.status == 400 && response.text.contains("all=true"), "\(query)")
      #expect(http.node.pendingCalls.isEmpty)
    }
    for query in ["?all=true", "?all", "?prefix=&all=true", "?start=&all=true"] {
      let http = try EmbeddedHTTPConnection()
      try http.request("DELETE", "/v1/kv" + query)
      #expect(http.node.command == Command(.delete(Delete(range: .all))), "\(query)")
    }
  }
}
