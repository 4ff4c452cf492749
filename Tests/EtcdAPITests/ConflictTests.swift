import BinaryCodec
import ClientProtocol
import NIOCore
import NIOEmbedded
import Testing

@testable import EtcdAPI

@Suite("Requests that depend on a read, while other clients write")
struct ConflictTests {
  private let client = KVClient()
  private let touch = TxnRequest.Step.put(PutRequest(key: bytes("k"), ignoreValue: true))

  init() { client.port.apply(.put(Put(key: bytes("k"), value: bytes("0")))) }

  /// Runs `request` while another client changes the key before each of the first `conflicts` write
  /// attempts.
  private func run(
    _ request: TxnRequest.Step, conflicts: Int, afterConflict: @escaping () -> Void = {}
  ) throws -> (response: String, writes: Int) {
    var writes = 0
    client.port.beforeRequest = { [unowned port = client.port] request in
      guard case .write = request else { return }
      writes += 1
      guard writes <= conflicts else { return }
      port.apply(.put(Put(key: bytes("k"), value: bytes("\(writes)"))))
      afterConflict()
    }
    defer { client.port.beforeRequest = { _ in } }
    return (try client.run(request), writes)
  }

  @Test("ignore_value keeps the newest value")
  func retried() throws {
    #expect(try run(touch, conflicts: 3) == ("put@6 []", 4))
    #expect(try client.run(.range(RangeRequest(span: span("k")))).contains("k=3/1 c2 m6"))
  }

  @Test("retries stop after a fixed number of conflicts", arguments: [true, false])
  func bounded(inTransaction: Bool) throws {
    let (response, writes) = try run(inTransaction ? .transaction([touch]) : touch, conflicts: 50)
    #expect(response.hasPrefix("error aborted:") && writes == 32)
  }

  @Test("retries stop when the client cancels")
  func cancelled() throws {
    #expect(try run(touch, conflicts: 5, afterConflict: client.cancel) == ("no response", 1))
  }

  @Test("retries stop at the deadline")
  func deadline() throws {
    let result = try run(touch, conflicts: 5) { client.loop.advanceTime(by: .seconds(4)) }
    #expect(result == ("error unavailable: etcdserver: request timed out", 2))
  }

  @Test("ignore_lease does not conflict with a change of the value")
  func leaseAlone() throws {
    let put = PutRequest(key: bytes("k"), value: bytes("new"), ignoreLease: true)
    #expect(try run(.put(put), conflicts: 5) == ("put@4 []", 1))
  }

  @Test("ignore_lease does not create a key that was deleted meanwhile")
  func deleted() throws {
    let put = PutRequest(key: bytes("k"), ignoreLease: true)
    let result = try run(.put(put), conflicts: 1) {
      client.port.apply(.delete(Delete(range: .all)))
    }
    #expect(result.response == "error invalidArgument: etcdserver: key not found")
  }

  @Test("a lease comparison sees a key that was attached meanwhile", arguments: ["", "l"])
  func leaseComparison(end: String) throws {
    client.port.apply(.lease(.grant(id: LeaseID(9), timeToLive: 60_000)))
    let isBelow = CompareRequest(
      relation: 2, target: 4, span: span("k", end), operands: SIMD8(repeating: 5))
    let result = try run(.transaction(if: [isBelow], []), conflicts: 1) {
      client.port.apply(.put(Put(key: bytes("k"), value: [], lease: LeaseID(9))))
    }
    #expect(result.response == "txn@4 false ()")
  }

  @Test("large keys keep their leases; values that exceed a log entry are rejected with the reason")
  func largeKeys() throws {
    let keys = (0..<6).map { bytes("k\($0)") }
    for key in keys { client.port.apply(.put(Put(key: key, value: value("v", size: 900_000)))) }
    #expect(
      try client.run(keys.map { .put(PutRequest(key: $0, ignoreValue: true)) })
        .contains("the values that ignore_value keeps exceed"))
    #expect(
      try client.run(keys.map { .put(PutRequest(key: $0, ignoreLease: true)) })
        .hasPrefix("txn@9 true"))
  }

  @Test("more operations than a log entry holds are rejected as too many")
  func manyOperations() throws {
    let reads = Array(repeating: TxnRequest.Step.range(RangeRequest(span: span("k"))), count: 40)
    #expect(
      try client.run(Array(repeating: .transaction(reads), count: 40))
        == "error invalidArgument: etcdserver: too many operations in txn request")
  }
}
