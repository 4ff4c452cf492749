import Testing

@testable import LiveCluster

@Suite("What nodes say of themselves")
struct PromisesTests {
  private static let page = """
    # TYPE quoin_loop_turn_seconds histogram
    quoin_loop_turn_seconds_bucket{le="0.1"} 90
    quoin_loop_turn_seconds_bucket{le="0.2"} 97
    quoin_loop_turn_seconds_bucket{le="+Inf"} 100
    quoin_loop_turn_seconds_count 100
    """

  @Test("turns that took longer than a bound are counted from the histogram")
  func turns() {
    #expect(TurnCount.above(0.2, in: Self.page) == 3)
    #expect(TurnCount.above(0.1, in: Self.page) == 10)
    #expect(TurnCount.above(0.3, in: Self.page) == nil)
    #expect(TurnCount.above(0.2, in: "") == nil)
  }

  @Test("an answer is read with its status, head and body")
  func answers() throws {
    let text = "HTTP/1.1 503 Service Unavailable\r\nDate: x\r\n\r\n[-] leader\nfailed\n"
    let reply = try #require(RawRequest.read(Array(text.utf8)))
    #expect(reply.status == 503 && reply.body == "[-] leader\nfailed\n")
    #expect(reply.head.contains("Date: x"))
    #expect(RawRequest.read(Array("HTTP/1.1 200 OK\r\nDate".utf8)) == nil)
  }
}
