import Testing

@testable import EtcdAPI

@Suite("etcd-compatible reads")
struct ReadTests {
  @Test("an empty store answers with revision 1, and leaves zeros out")
  func empty() {
    #expect(
      JSONGatewayClient().post("/kv/range", "{\"key\":<a>}") == #"{"header":{"revision":"1"}}"#)
  }

  @Test("the header of a read at an old revision has the present one")
  func oldRevision() {
    let client = JSONGatewayClient()
    for value in ["1", "2", "3"] {
      _ = client.post("/kv/put", "{\"key\":<a>,\"value\":<\(value)>}")
    }
    #expect(
      client.post("/kv/range", "{\"key\":<a>,\"revision\":2}")
        == json(
          #"{"header":{"revision":"4"},"kvs":[{"key":<a>,"create_revision":"2","#
            + #""mod_revision":"2","version":"1","value":<1>}],"count":"1"}"#))
    #expect(
      client.post("/kv/range", "{\"key\":<a>,\"revision\":9}")
        == "400 etcdserver: mvcc: required revision is a future revision")
  }

  @Test("count covers the whole range at the read revision, regardless of the limit")
  func counts() {
    let client = JSONGatewayClient()
    for key in "abcdefghij" { _ = client.post("/kv/put", "{\"key\":<\(key)>}") }
    _ = client.post("/kv/deleterange", "{\"key\":<a>,\"range_end\":<f>}")
    let page = { (start: String) in
      client.post(
        "/kv/range",
        "{\"key\":<\(start)>,\"range_end\":<z>,\"revision\":11,\"limit\":3,\"keys_only\":true}")
    }
    for (start, count) in [("a", 10), ("d", 7), ("g", 4)] {
      #expect(page(start).hasSuffix("\"more\":true,\"count\":\"\(count)\"}"))
    }
    #expect(page("j").hasSuffix("],\"count\":\"1\"}"))
  }

  @Test("a range is filtered, then sorted, then cut")
  func sorted() {
    let client = JSONGatewayClient()
    for (key, value) in [("a", "3"), ("b", "1"), ("c", "2"), ("a", "0")] {
      _ = client.post("/kv/put", "{\"key\":<\(key)>,\"value\":<\(value)>}")
    }
    let keys = { (options: String) in
      let response = client.post("/kv/range", "{\"key\":<a>,\"range_end\":<z>,\(options)}")
      return ["a", "b", "c"].filter { response.contains(json("\"key\":<\($0)>")) }.joined()
        + (response.contains("\"more\"") ? "+" : "")
    }
    #expect(keys(#""sort_target":"MOD","sort_order":"DESCEND","limit":1"#) == "a+")
    #expect(keys(#""sort_target":"CREATE","limit":1"#) == "a+")
    #expect(keys(#""sort_target":"VALUE","sort_order":2,"limit":1"#) == "c+")
    #expect(keys(#""sort_target":"KEY","sort_order":"DESCEND","limit":2"#) == "bc+")
    #expect(keys(#""max_create_revision":"3""#) == "ab")
    #expect(keys(#""min_mod_revision":"4""#) == "ac")
    #expect(
      client.post("/kv/range", "{\"key\":<a>,\"sort_target\":9}")
        == "400 etcdserver: invalid sort option")
  }

  @Test("an end before the start is an empty range")
  func reversed() {
    let client = JSONGatewayClient()
    _ = client.post("/kv/put", "{\"key\":<b>}")
    let body = "{\"key\":<b>,\"range_end\":<a>}"
    #expect(client.post("/kv/range", body) == #"{"header":{"revision":"2"}}"#)
    #expect(client.post("/kv/deleterange", body) == #"{"header":{"revision":"2"}}"#)
  }
}
