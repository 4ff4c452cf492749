import BinaryCodec
import ClientProtocol
import KeyValueStore
import Testing

@testable import EtcdAPI

@Suite("Calls that cross to the replica thread")
struct NodeFetchTests {
  private let client = KVClient()
  private let stalled = ClientError(.timeout, "stalled", outcome: .notApplied, retryable: true)

  init() {
    for (key, size) in [("a", 10_000), ("b", 10_000), ("large", Limits.smallResponseBytes)] {
      client.port.apply(.put(Put(key: bytes(key), value: value("v", size: size))))
    }
  }

  @Test("a common request needs one call and no view")
  func oneCrossing() throws {
    let get = TxnRequest.Step.range(RangeRequest(span: span("a")))
    let put = TxnRequest.Step.put(PutRequest(key: bytes("a"), value: value("w", size: 10_000)))
    let isUnchanged = CompareRequest(target: 2, span: span("a"), operands: SIMD8(repeating: 2))
    let update = TxnRequest.Step.transaction(if: [isUnchanged], [put], else: [get])
    let steps: [TxnRequest.Step] = [
      get, .transaction([get]), update, update, put,
      .range(RangeRequest(span: span("a"), revision: 2)),
      .range(RangeRequest(span: span("a", "c"))),
      .range(RangeRequest(span: span("a", "z"), limit: 2)),
      .range(RangeRequest(span: span("a", "c"), limit: 1, order: 2, target: 2)),
    ]
    client.port.beforeView = { Issue.record("a view was fetched") }
    var calls = 0
    client.port.beforeRequest = { _ in calls += 1 }
    for step in steps { #expect(try client.run(step).contains("@")) }
    #expect(calls == steps.count)
  }

  @Test("the replica copies nothing of a read that is large or needs a scan")
  func declined() throws {
    let queries = [
      RangeQuery(range: .key(bytes("large"))), RangeQuery(range: .all),
      RangeQuery(range: .all, revision: Revision(2)),
    ]
    for var query in queries {
      (query.declinesExpensiveRead, query.maxBytes) = (true, UInt32(Limits.smallResponseBytes))
      let page = try client.port.store.read(query)
      #expect(page.items.isEmpty && page.more && !client.port.store.isScan(query))
    }
    #expect(try client.run(.range(RangeRequest(span: span("large")))).contains("large=v"))
  }

  @Test("a view is not read after the client has left")
  func cancelled() throws {
    (client.port.fetches, client.port.offloaded) = ([], [])
    try client.run(.range(RangeRequest(span: span("a", "z"), revision: 2)))
    client.cancel()
    let complete = client.port.fetches?.first
    complete?()
    #expect(client.port.fetches?.count == 1 && client.port.offloaded?.isEmpty == true)
  }

  @Test("a stalled node reports no status and is not serving")
  func stalledNode() throws {
    let grpc = try EmbeddedGRPCConnection()
    grpc.port.fetchError = stalled
    #expect(try grpc.call("/etcdserverpb.Maintenance/Status", []).grpcStatus == "14")
    #expect(try Array(grpc.call("/grpc.health.v1.Health/Check", []).messages.joined()) == [8, 2])
  }

  @Test(
    "the expected length of a nested message does not affect its encoding",
    arguments: [0, 200, 20_000], [1, 127, 128, 16_383, 16_384])
  func expectedLength(expected: Int, length: Int) {
    let content = [UInt8](repeating: 7, count: length)
    var (nested, plain) = (ProtobufWriter(), ProtobufWriter())
    nested.write(1, expectedLength: expected) { $0.splice(content) }
    plain.writeElement(1, content[...])
    #expect(ChunkedProtobufEncoder.bytes(of: nested) == plain.bytes)
  }
}
