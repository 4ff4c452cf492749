import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import Testing

@testable import HTTPAPI

/// Responds with a fixed list of chunks.
private final class FakeGateway: EtcdJSONGateway, EtcdGatewayResponseSource {
  private var chunks: [EtcdGatewayResponseChunk]
  let isStreaming = false
  let wasInterrupted = false

  init(_ chunks: [EtcdGatewayResponseChunk]) { self.chunks = chunks }

  func respond(_: String, _: Bytes, _: Credential?, from _: ConnectedClient) -> (
    any EtcdGatewayResponseSource
  )? { self }
  func describe(_: EtcdInfoEndpoint) -> (status: Int, document: Bytes) { (200, []) }
  func next(_ take: @escaping (EtcdGatewayResponseChunk) -> Void) { take(chunks.removeFirst()) }
  func stop() {}
  func interrupt() {}
}

@Suite("Responses of /v3")
struct GatewayResponseTests {
  @Test(
    "a document beyond the limit of unsent bytes is written in parts, so the client is not cut off",
    arguments: [true, false])
  func longDocument(isStream: Bool) throws {
    var limits = Limits()
    limits.unsentBytes = 1000
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    let document = [UInt8](repeating: UInt8(ascii: "#"), count: 2750)[...]
    let gateway = FakeGateway(
      isStream ? [.line(document), .end([])] : [.complete(status: 200, document)])
    http.server.etcdGateway = gateway
    try http.request("POST", "/v3/kv/txn", body: Array("{}".utf8))
    let writes = try http.writes()
    #expect(writes.allSatisfy { $0.count <= limits.unsentBytes })
    #expect(writes.joined().count { $0 == UInt8(ascii: "#") } == document.count)
    #expect(http.isOpen)
    withExtendedLifetime(gateway) {}
  }
}
