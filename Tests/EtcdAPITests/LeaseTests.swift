import Testing

@testable import EtcdAPI

@Suite("Leases, as etcd's clients know them")
struct LeaseTests {
  @Test("all 64 bits of an id survive")
  func longID() {
    let id = Int64(1) << 62 + 1
    #expect(
      Client().ask("/lease/grant", "{\"TTL\":\"30\",\"ID\":\"\(id)\"}")
        == "{\"header\":{\"revision\":\"1\"},\"ID\":\"\(id)\",\"TTL\":\"30\"}")
  }

  @Test("a lease that is gone has no time to live, and is no error")
  func gone() {
    let client = Client()
    #expect(
      client.ask("/lease/keepalive", #"{"ID":1}"#)
        == #"{"result":{"header":{"revision":"1"},"ID":"1"}}"#)
    #expect(
      client.ask("/lease/timetolive", #"{"ID":1}"#)
        == #"{"header":{"revision":"1"},"ID":"1","TTL":"-1"}"#)
    let refused = "404 etcdserver: requested lease not found"
    #expect(client.ask("/lease/revoke", #"{"ID":1}"#) == refused)
    #expect(client.ask("/kv/put", "{\"key\":<a>,\"lease\":1}") == refused)
  }

  @Test("a key written without its lease outlives it, and the others go in one revision")
  func revoked() {
    let client = Client()
    _ = client.ask("/lease/grant", #"{"TTL":30,"ID":9}"#)
    for key in ["a", "b", "c"] { _ = client.ask("/kv/put", "{\"key\":<\(key)>,\"lease\":9}") }
    _ = client.ask("/kv/put", "{\"key\":<b>}")
    #expect(
      client.ask("/lease/timetolive", #"{"ID":9,"keys":true}"#)
        == json(
          #"{"header":{"revision":"5"},"ID":"9","TTL":"29","grantedTTL":"30","keys":[<a>,<c>]}"#))
    let watch = client.follow("{\"create_request\":{\"key\":<a>,\"range_end\":<z>}}")
    #expect(client.ask("/lease/revoke", #"{"ID":9}"#) == #"{"header":{"revision":"6"}}"#)
    #expect(
      watch.lines.last
        == json(
          #"{"result":{"header":{"revision":"6"},"events":["#
            + #"{"type":"DELETE","kv":{"key":<a>,"mod_revision":"6"}},"#
            + #"{"type":"DELETE","kv":{"key":<c>,"mod_revision":"6"}}]}}"#))
  }
}
