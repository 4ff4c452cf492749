import Testing

@testable import EtcdAPI

@Suite("etcd-compatible leases")
struct LeaseTests {
  @Test("all 64 bits of an id survive")
  func longID() {
    let id = Int64(1) << 62 + 1
    #expect(
      JSONGatewayClient().post("/lease/grant", "{\"TTL\":\"30\",\"ID\":\"\(id)\"}")
        == "{\"header\":{\"revision\":\"1\"},\"ID\":\"\(id)\",\"TTL\":\"30\"}")
  }

  @Test("keep-alive and time-to-live of a missing lease return no TTL rather than an error")
  func missingLease() {
    let client = JSONGatewayClient()
    #expect(
      client.post("/lease/keepalive", #"{"ID":1}"#)
        == #"{"result":{"header":{"revision":"1"},"ID":"1"}}"#)
    #expect(
      client.post("/lease/timetolive", #"{"ID":1}"#)
        == #"{"header":{"revision":"1"},"ID":"1","TTL":"-1"}"#)
    let rejection = "404 etcdserver: requested lease not found"
    #expect(client.post("/lease/revoke", #"{"ID":1}"#) == rejection)
    #expect(client.post("/kv/put", "{\"key\":<a>,\"lease\":1}") == rejection)
  }

  @Test("a revoke deletes the attached keys in one revision and keeps a detached key")
  func revoked() {
    let client = JSONGatewayClient()
    _ = client.post("/lease/grant", #"{"TTL":30,"ID":9}"#)
    for key in ["a", "b", "c"] { _ = client.post("/kv/put", "{\"key\":<\(key)>,\"lease\":9}") }
    _ = client.post("/kv/put", "{\"key\":<b>}")
    #expect(
      client.post("/lease/timetolive", #"{"ID":9,"keys":true}"#)
        == json(
          #"{"header":{"revision":"5"},"ID":"9","TTL":"29","grantedTTL":"30","keys":[<a>,<c>]}"#))
    let watch = client.watch("{\"create_request\":{\"key\":<a>,\"range_end\":<z>}}")
    #expect(client.post("/lease/revoke", #"{"ID":9}"#) == #"{"header":{"revision":"6"}}"#)
    #expect(
      watch.lines.last
        == json(
          #"{"result":{"header":{"revision":"6"},"events":["#
            + #"{"type":"DELETE","kv":{"key":<a>,"mod_revision":"6"}},"#
            + #"{"type":"DELETE","kv":{"key":<c>,"mod_revision":"6"}}]}}"#))
  }
}
