import LoopEnvironment
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("The servers of one node")
struct HTTPServerGroupTests {
  @Test("the limits on requests and on their bytes are shared", arguments: [true, false])
  func sharedLimits(limitsBytes: Bool) throws {
    var limits = Limits()
    if limitsBytes { limits.inFlightBytes = 1 } else { limits.inFlight = 1 }
    let first = try EmbeddedHTTPConnection(FakeNode(), limits)
    let second = try first.openOnAnotherServer()
    for http in [first, second] { try http.request("PUT", "/v1/kv/a", body: [1]) }
    #expect(try second.response().status == 429 && first.node.pendingCalls.count == 1)
  }

  @Test("metrics add up")
  func metrics() throws {
    let first = try EmbeddedHTTPConnection()
    var (total, page) = (HTTPMetricsSnapshot(), MetricsPage())
    for http in [first, try first.openOnAnotherServer()] {
      try http.request("GET", "/livez")
      total.merge(http.server.metricsSnapshot)
    }
    total.write(to: &page)
    let lines = String(decoding: page.bytes, as: UTF8.self).split(separator: "\n")
    #expect(lines.contains("quoin_http_connections 2"))
    #expect(lines.contains(#"quoin_http_responses_total{status="200"} 2"#))
  }

  @Test("the sweep skips an idle connection until it can time out")
  func sweep() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/livez")
    http.advance(ticks: 1)
    #expect(http.listener.connections.values.first?.nextCheckTick == Limits().idleTicks)
  }

  @Test("one event-loop iteration handles a bounded number of disconnects")
  func closeStorm() throws {
    let first = try EmbeddedHTTPConnection()
    let others = try (0..<2 * Limits.closeBatch).map { _ in try first.openAnother() }
    for http in others { http.closeOutput() }
    #expect(others.count { !$0.isOpen } == Limits.closeBatch)
    first.advance(BatchScheduler.interval)
    #expect(others.allSatisfy { !$0.isOpen })
  }
}
