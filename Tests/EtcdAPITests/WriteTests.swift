import Testing

@testable import EtcdAPI

@Suite("etcd-compatible writes")
struct WriteTests {
  @Test("a put can keep the key's value or lease")
  func ignoreValueOrLease() {
    let client = JSONGatewayClient()
    let put = { client.post("/kv/put", $0) }
    #expect(put("{\"key\":<a>,\"ignore_value\":true}") == "400 etcdserver: key not found")
    _ = client.post("/lease/grant", #"{"TTL":10,"ID":5}"#)
    _ = put("{\"key\":<a>,\"value\":<x>,\"lease\":5}")
    _ = put("{\"key\":<a>,\"value\":<y>,\"ignore_lease\":true}")
    #expect(
      put("{\"key\":<a>,\"ignore_value\":true,\"prev_kv\":true}")
        == json(
          #"{"header":{"revision":"4"},"prev_kv":{"key":<a>,"create_revision":"2","#
            + #""mod_revision":"3","version":"2","value":<y>,"lease":"5"}}"#))
    #expect(
      put("{\"key\":<a>,\"value\":<z>,\"ignore_value\":true}")
        == "400 etcdserver: value is provided")
    #expect(put("{}") == "400 etcdserver: key is not provided")
  }

  @Test("ignore_value and ignore_lease work in transactions, including nested ones")
  func ignoreInTransaction() {
    let client = JSONGatewayClient()
    _ = client.post("/lease/grant", #"{"TTL":10,"ID":5}"#)
    _ = client.post("/kv/put", "{\"key\":<a>,\"value\":<x>,\"lease\":5}")
    let put = "{\"request_put\":{\"key\":<a>,\"ignore_lease\":true,\"value\":<y>}}"
    let done = #"{"header":{"revision":"3"},"succeeded":true,"responses":"#
    #expect(
      client.post("/kv/txn", "{\"success\":[\(put)]}")
        == done + #"[{"response_put":{"header":{"revision":"3"}}}]}"#)
    let touch = "{\"request_put\":{\"key\":<a>,\"ignore_value\":true,\"prev_kv\":true}}"
    let item = { (revision: Int, lease: String) in
      json(
        #"{"key":<a>,"create_revision":"2","mod_revision":"\#(revision)","#
          + #""version":"\#(revision - 1)","value":<y>\#(lease)}"#)
    }
    #expect(
      client.post("/kv/txn", "{\"success\":[{\"request_txn\":{\"success\":[\(touch)]}}]}")
        .contains(item(3, #","lease":"5""#)))
    #expect(client.post("/kv/range", "{\"key\":<a>}").contains(item(4, "")))
  }

  @Test("ignore_value on a missing key fails only in the branch that runs")
  func ignoreValueOfMissingKey() {
    let client = JSONGatewayClient()
    let keep =
      "[{\"request_put\":{\"key\":<b>}},"
      + "{\"request_put\":{\"key\":<a>,\"ignore_value\":true}}]"
    #expect(client.post("/kv/txn", "{\"success\":\(keep)}") == "400 etcdserver: key not found")
    #expect(client.post("/kv/range", "{\"key\":<b>}") == #"{"header":{"revision":"1"}}"#)
    #expect(
      client.post("/kv/txn", "{\"failure\":\(keep)}")
        == #"{"header":{"revision":"1"},"succeeded":true}"#)
  }

  @Test("a failed comparison runs the failure branch, whose responses have headers")
  func branches() {
    let client = JSONGatewayClient()
    let delete =
      "{\"compare\":[{\"target\":\"MOD\",\"key\":<a>,\"mod_revision\":\"1\"}],"
      + "\"success\":[{\"request_delete_range\":{\"key\":<a>}}],"
      + "\"failure\":[{\"request_range\":{\"key\":<a>}}]}"
    #expect(
      client.post("/kv/txn", delete)
        == #"{"header":{"revision":"1"},"responses":"#
        + #"[{"response_range":{"header":{"revision":"1"}}}]}"#)
    let create =
      "{\"compare\":[{\"target\":\"CREATE\",\"key\":<a>}],"
      + "\"success\":[{\"request_put\":{\"key\":<a>}}]}"
    #expect(
      client.post("/kv/txn", create)
        == #"{"header":{"revision":"2"},"succeeded":true,"#
        + #""responses":[{"response_put":{"header":{"revision":"2"}}}]}"#)
    #expect(client.post("/kv/txn", create) == #"{"header":{"revision":"2"}}"#)
  }

  @Test(
    "every value comparison fails for a missing key",
    arguments: [#""EQUAL""#, #""NOT_EQUAL","value":<x>"#, #""LESS","value":<x>"#])
  func missingValue(relation: String) {
    let body = "{\"compare\":[{\"target\":\"VALUE\",\"key\":<a>,\"result\":\(relation)}]}"
    #expect(JSONGatewayClient().post("/kv/txn", body) == #"{"header":{"revision":"1"}}"#)
  }

  @Test("a branch may write a key only once, including nested transactions")
  func duplicates() {
    let put = "{\"request_put\":{\"key\":<k>}}"
    let delete = "{\"request_delete_range\":{\"key\":<a>,\"range_end\":<z>}}"
    let inner = "{\"request_txn\":{\"success\":[\(put)],\"failure\":[\(put)]}}"
    let rejection = "400 etcdserver: duplicate key given in txn request"
    for steps in ["\(put),\(put)", "\(put),\(delete)", "\(delete),\(put)", "\(put),\(inner)"] {
      #expect(JSONGatewayClient().post("/kv/txn", "{\"success\":[\(steps)]}") == rejection)
      #expect(JSONGatewayClient().post("/kv/txn", "{\"failure\":[\(steps)]}") == rejection)
    }
    for steps in ["\(delete),\(delete)", inner] {
      #expect(JSONGatewayClient().post("/kv/txn", "{\"success\":[\(steps)]}").hasPrefix("{"))
    }
  }

  @Test("a transaction has at most 128 operations, shared with nested transactions")
  func manySteps() {
    let range = "{\"request_range\":{\"key\":<k>}}"
    let list = { (count: Int) in
      Array(repeating: range, count: count).joined(separator: ",")
    }
    let rejection = "400 etcdserver: too many operations in txn request"
    #expect(JSONGatewayClient().post("/kv/txn", "{\"success\":[\(list(128))]}").hasPrefix("{"))
    #expect(JSONGatewayClient().post("/kv/txn", "{\"success\":[\(list(129))]}") == rejection)
    let inner = "{\"request_txn\":{\"success\":[\(list(100))]}}"
    #expect(
      JSONGatewayClient().post("/kv/txn", "{\"success\":[\(inner),\(list(100))]}") == rejection)
    #expect(
      JSONGatewayClient().post("/kv/txn", "{\"success\":[{}]}") == "400 etcdserver: key not found")
  }

  @Test("a transaction that reads a compacted revision changes nothing")
  func compactedRead() {
    let client = JSONGatewayClient()
    for _ in 0..<3 { _ = client.post("/kv/put", "{\"key\":<a>}") }
    #expect(client.post("/kv/compaction", #"{"revision":"3"}"#) == #"{"header":{"revision":"4"}}"#)
    let rejection = "400 etcdserver: mvcc: required revision has been compacted"
    #expect(client.post("/kv/compaction", #"{"revision":"3"}"#) == rejection)
    let body =
      "{\"success\":[{\"request_put\":{\"key\":<b>}},"
      + "{\"request_range\":{\"key\":<a>,\"revision\":2}}]}"
    #expect(client.post("/kv/txn", body) == rejection)
    #expect(client.post("/kv/range", "{\"key\":<b>}") == #"{"header":{"revision":"4"}}"#)
  }
}
