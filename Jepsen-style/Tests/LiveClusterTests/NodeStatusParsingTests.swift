import Testing

@testable import LiveCluster

@Suite("Parsing node metrics and probe responses")
struct NodeStatusParsingTests {
  private static let page = """
    # TYPE quoin_loop_turn_seconds histogram
    quoin_loop_turn_seconds_bucket{le="0.1"} 90
    quoin_loop_turn_seconds_bucket{le="0.2"} 97
    quoin_loop_turn_seconds_bucket{le="+Inf"} 100
    quoin_loop_turn_seconds_count 100
    """

  @Test("event-loop iterations above a duration are counted from the histogram")
  func slowIterations() {
    #expect(EventLoopLatencyHistogram.above(0.2, in: Self.page) == 3)
    #expect(EventLoopLatencyHistogram.above(0.1, in: Self.page) == 10)
    #expect(EventLoopLatencyHistogram.above(0.3, in: Self.page) == nil)
    #expect(EventLoopLatencyHistogram.above(0.2, in: "") == nil)
  }

  @Test("a response is parsed into status, headers and body")
  func responses() throws {
    let text = "HTTP/1.1 503 Service Unavailable\r\nDate: x\r\n\r\n[-] leader\nfailed\n"
    let reply = try #require(RawHTTPRequest.parse(Array(text.utf8)))
    #expect(reply.status == 503 && reply.body == "[-] leader\nfailed\n")
    #expect(reply.head.contains("Date: x"))
    #expect(RawHTTPRequest.parse(Array("HTTP/1.1 200 OK\r\nDate".utf8)) == nil)
  }
}
