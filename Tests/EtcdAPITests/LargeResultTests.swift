import BinaryCodec
import ClientProtocol
import KeyValueStore
import RaftTypes
import Testing

@testable import EtcdAPI

@Suite("Results that exceed the store's page")
struct LargeResultTests {
  private let client = KVClient()
  private let all = TxnRequest.Step.range(RangeRequest(span: span("k", "l")))
  private let marker = TxnRequest.Step.put(PutRequest(key: bytes("z")))

  /// Stores six keys with 900 KB values, at revisions 2 to 7.
  init() {
    for index in 0..<6 {
      client.port.apply(.put(Put(key: bytes("k\(index)"), value: value("v", size: 900_000))))
    }
  }

  private func itemCount(_ response: String) -> Int { response.ranges(of: "/900000").count }

  /// Another client writes and compacts between a transaction and the reading of its ranges.
  private func compactBeforeReads(times: Int) {
    var remaining = times
    client.port.beforeView = { [unowned port = client.port] in
      guard remaining > 0 else { return }
      remaining -= 1
      port.apply(.put(Put(key: bytes("other"), value: [])))
      port.apply(.compact(port.store.revision))
    }
  }

  @Test("every get of a transaction finds its key")
  func gets() throws {
    let response = try client.run((0..<6).map { .range(RangeRequest(span: span("k\($0)"))) })
    #expect(itemCount(response) == 6)
  }

  @Test("a transaction's ranges show its own revision, whatever is written before they are read")
  func isolation() throws {
    client.port.beforeView = { [unowned port = client.port] in
      port.apply(.delete(Delete(range: .all)))
    }
    #expect(itemCount(try client.run([all, marker, all])) == 12)
  }

  @Test("a range delete returns all previous values")
  func previous() throws {
    let response = try client.run(
      .delete(DeleteRangeRequest(span: span("k", "l"), wantsPrevious: true)))
    #expect(response.hasPrefix("delete@8 6 ") && itemCount(response) == 6)
  }

  @Test("a read-only transaction is retried after a compaction, a limited number of times")
  func compactedRead() throws {
    compactBeforeReads(times: 2)
    #expect(itemCount(try client.run([all])) == 6)
    compactBeforeReads(times: 10)
    #expect(try client.run([all]).hasPrefix("error aborted: history was compacted"))
    #expect(itemCount(try client.run(all)) == 6, "a range alone is read from one view")
  }

  @Test("a write whose ranges cannot be read any more is reported as applied, and not repeated")
  func compactedWrite() throws {
    compactBeforeReads(times: 1)
    #expect(
      try client.run([marker, all])
        .hasPrefix("error unknown: the request was applied at revision 8 (succeeded: true)"))
    #expect(try client.port.store.read([bytes("z")]).items.map(\.version) == [1])
  }

  @Test("no further range is read after the client has left")
  func cancelled() throws {
    client.port.offloaded = []
    try client.run(Array(repeating: all, count: Limits.maxRangesOnEventLoop + 1))
    client.cancel()
    try #require(client.port.offloaded?.count == 1)
    let job = client.port.offloaded?.removeFirst()
    job?()
    #expect(client.port.offloaded?.isEmpty == true)
  }

  @Test("the ranges of a transaction share a limit, which a sorted range with a limit stays within")
  func responseLimit() throws {
    client.server.transactionResponseBytes = 8 << 20
    #expect(
      try client.run([all, all])
        .hasPrefix("error invalidArgument: the response would exceed 8388608 bytes"))
    #expect(try client.run([all, all, marker]).contains("was applied at revision 8"))
    client.server.transactionResponseBytes = 1 << 20
    let newest = RangeRequest(span: span("k", "l"), limit: 1, order: 2, target: 3)
    #expect(try client.run([.range(newest)]).contains("[\"k5=v"))
  }

  @Test("nothing is deleted when the previous values exceed that limit")
  func previousLimit() throws {
    client.server.transactionResponseBytes = 5 << 20
    let delete = DeleteRangeRequest(span: span("k", "l"), wantsPrevious: true)
    #expect(try client.run(.delete(delete)).hasPrefix("error invalidArgument: the response would"))
    #expect(client.port.store.revision == Revision(7))
  }
}
