import BinaryCodec
import ClientProtocol
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("Pages of a range", .serialized, .realTime)
struct PagingTests {
  @Test("the next page is requested with the previous page's cursor")
  func cursor() async throws {
    let server = try await ScriptedServer.start { number, _ in
      let item = """
        {"key":"k\(number)","value":"v","create_revision":2,"mod_revision":2,"version":1,"lease":0}
        """
      let cursor = number == 0 ? #""cursor":"AbC_-","# : ""
      return .ok(
        #"{"revision":9,"count":2,"more":\#(number == 0),\#(cursor)"items":[\#(item)]}"#)
    }
    let client = KeyValueClient(ClientConfiguration(endpoints: [server.endpoint]))
    var keys: [String] = []
    for try await item in client.range(RangeQuery(range: .prefix(Array("k".utf8)[...]))) {
      keys.append(String(decoding: item.key, as: UTF8.self))
    }
    #expect(keys == ["k0", "k1"])
    let requested = server.requests.map(\.line)
    #expect(requested.count == 2)
    #expect(requested.last?.contains("prefix=k") == true)
    #expect(requested.last?.contains("cursor=AbC_-") == true)
    #expect(requested.last?.contains("start=") == false)
  }

  @Test("a cursor outside of the range brings in no key from outside")
  func cursorOutside() {
    let key = { (text: String) in Array(text.utf8)[...] }
    let range = KeyRange(start: key("c"), end: .before(key("e")))
    #expect(range.following(key("a"), .ascending) == range)
    #expect(range.following(key("x"), .descending) == range)
    #expect(range.following(key("c"), .ascending) == KeyRange(start: key("c\0"), end: range.end))
    #expect(KeyRange.key(key("c")).following(key("a"), .ascending) == .key(key("c")))
    #expect(KeyRange.key(key("c")).following(key("x"), .descending) == .key(key("c")))
  }
}
