import BinaryCodec
import Testing

@testable import EtcdAPI

/// The inputs are malformed after the limit, so a parser that reads on reports another error.
@Suite("etcd's parsers stop at the limit of a list")
struct ListLimitTests {
  private let client = JSONGatewayClient()

  private func elements(_ count: Int, field: UInt8) -> Bytes {
    Bytes(repeatElement([field << 3 | 2, 0], count: count).joined())
  }

  @Test("comparisons and operations count across nesting levels", arguments: [1, 2, 3] as [UInt8])
  func transaction(field: UInt8) throws {
    var writer = ProtobufWriter()
    for _ in 0..<8 { writer.write(2) { $0.writeElement(4, elements(127, field: field)) } }
    for full in [writer.bytes[...], elements(Limits.commandSteps, field: field)] {
      _ = try TxnRequest(full)
      let excess: Bytes = full + elements(1, field: field) + [0]
      #expect(throws: GRPCStatus.tooManySteps) { try TxnRequest(excess) }
    }
  }

  @Test("the gateway counts a transaction's elements across nesting levels")
  func gatewayTransaction() {
    let step = #"{"request_txn":{"compare":[{}]}},"#
    let body = #"{"success":["# + String(repeating: step, count: 513)
    #expect(client.post("/kv/txn", body) == "400 etcdserver: too many operations in txn request")
  }

  @Test("peer URLs are limited", arguments: ["add", "update"])
  func peerURLs(verb: String) {
    for (count, end) in [(Limits.peerURLs + 1, "]}"), (Limits.commandSteps + 1, "!")] {
      let urls = repeatElement(#""http://a:1""#, count: count).joined(separator: ",")
      let response = client.post("/cluster/member/\(verb)", #"{"peerURLs":["# + urls + end)
      #expect(response == "400 etcdserver: given member URLs are invalid")
    }
  }

  @Test("the messages of a JSON request are limited")
  func messages() {
    #expect(client.post("/kv/range", "{}{}!").contains("takes one message"))
    let body = String(repeating: "{}", count: Limits.gatewayMessages) + "!"
    #expect(client.post("/watch", body).contains("more than 200000 messages"))
  }
}
