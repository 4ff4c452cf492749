import ClientProtocol
import TestTraits
import Testing

@testable import EtcdAPI

@Suite("etcd's API has the size limits of every other protocol")
struct SizeLimitTests {
  private let client = JSONGatewayClient()
  private let key = String(repeating: "k", count: SizeLimits.keyBytes)
  private let tooLarge = "400 etcdserver: request is too large"

  @Test(
    "the largest key and value are written as Kubernetes writes, and one byte more is not",
    .optimized)
  func largestValue() {
    let value = String(repeating: "AAAA", count: SizeLimits.valueBytes / 3)
    let write = """
      {"compare":[{"key":<\(key)>,"target":"MOD"}],"failure":[{"request_range":{"key":<\(key)>}}],\
      "success":[{"request_put":{"key":<\(key)>,"value":"\(value)"}}]}
      """
    #expect(client.post("/kv/txn", write).contains(#""succeeded":true"#))
    #expect(client.post("/kv/put", #"{"key":<\#(key)>,"ignore_value":true}"#).hasPrefix("{"))
    #expect(client.post("/kv/put", #"{"key":<a>,"value":"\#(value)AA=="}"#) == tooLarge)
  }

  @Test("a client can page past the longest key")
  func paging() {
    _ = client.post("/kv/put", "{\"key\":<z>}")
    let page = client.post("/kv/range", #"{"key":<\#(key)\#u{0}>,"range_end":"AA=="}"#)
    #expect(page.contains(#""count":"1""#))
  }

  @Test("locks and elections create no key that a put could not")
  func waiterKeys() {
    _ = client.post("/lease/grant", #"{"TTL":10,"ID":5}"#)
    for call in ["/lock/lock", "/election/campaign"] {
      #expect(client.post(call, #"{"name":<\#(key)>,"lease":5}"#) == tooLarge)
    }
    #expect(client.post("/election/proclaim", #"{"leader":{"key":<\#(key)k>}}"#) == tooLarge)
    #expect(
      client.post("/election/proclaim", #"{"leader":{"name":<e>}}"#) == "400 the key is empty")
  }

  @Test("a transaction with more operations than the log holds is rejected")
  func manyOperations() {
    let list = { (step: String) in Array(repeating: step, count: 40).joined(separator: ",") }
    let inner = #"{"request_txn":{"success":[\#(list(#"{"request_range":{"key":"YQ=="}}"#))]}}"#
    let write = #"{"success":[\#(list(inner))],"failure":[{"request_put":{"key":<a>}}]}"#
    #expect(client.post("/kv/txn", write) == "400 etcdserver: too many operations in txn request")
  }
}
