import ClientProtocol
import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPAPI

@Suite("Routes that wait for the node's state")
struct NodeQueryResponderTests {
  private func connect() throws -> EmbeddedHTTPConnection {
    let http = try EmbeddedHTTPConnection()
    http.node.healthQueries = []
    return http
  }

  @Test(
    "a probe fails if the node does not respond",
    arguments: ["/livez", "/readyz", "/livez/serializable_read", "/readyz/leader", "/health"])
  func stalled(path: String) throws {
    let http = try connect()
    try http.request("GET", path)
    let error = ClientError(.timeout, "stalled", outcome: .notApplied, retryable: true)
    http.node.healthQueries?.first?(.failure(error))
    #expect(try http.response().status == 503)
  }

  @Test("the state is read after earlier requests, and later responses wait for it")
  func pipelined() throws {
    let http = try connect()
    try http.request("PUT", "/v1/kv/a", body: [1])
    try http.request("GET", "/v1/status")
    try http.request("GET", "/nowhere")
    #expect(http.node.healthQueries?.count == 0)
    http.node.reply(.put(41))
    #expect(try http.responses().map(\.status) == [200])
    http.node.healthQueries?.first?(.success(http.node.condition))
    #expect(try http.responses().map(\.status) == [200, 404])
  }

  @Test("a result is dropped if its client has left")
  func disconnected() throws {
    let http = try connect()
    try http.request("GET", "/readyz")
    http.channel.close(promise: nil)
    http.run()
    #expect(http.node.healthQueries?.count == 1)
    http.node.healthQueries?.first?(.success(http.node.condition))
    #expect(try http.writes().isEmpty)
  }
}
