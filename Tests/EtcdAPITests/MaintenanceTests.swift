import BinaryCodec
import ClientProtocol
import KeyValueStore
import Testing

@testable import EtcdAPI

@Suite("Maintenance calls and lease listings")
struct MaintenanceTests {
  private let client = JSONGatewayClient()

  private func hash(at revision: Int, _ client: JSONGatewayClient) -> Substring? {
    client.post("/maintenance/hashkv", #"{"revision":\#(revision)}"#).firstMatch(of: /"hash":\d+/)?
      .0
  }

  @Test("a transfer that cost an election has a status that etcd's Go client does not repeat")
  func failedTransfer() {
    func code(isRetryable: Bool) -> GRPCStatus.Code {
      GRPCStatus(ClientError(.transferFailed, "", outcome: .notApplied, retryable: isRetryable))
        .code
    }
    #expect(code(isRetryable: true) == .unavailable)
    #expect(code(isRetryable: false) == .unknown)
  }

  @Test("HashKV of a revision stays the same while the store goes on and frees history")
  func hashKV() throws {
    for index in 0..<300 { client.port.apply(.put(Put(key: bytes("k\(index % 200)"), value: []))) }
    client.port.apply(.delete(Delete(range: .prefix(bytes("k")))))
    client.port.apply(.compact(Revision(290)))
    let hashes = try [300, 301, 302].map { try #require(hash(at: $0, client)) }
    #expect(Set(hashes).count == 3 && hash(at: 0, client) == hashes[2])
    for _ in 0..<100 { client.port.apply(.put(Put(key: bytes("k1"), value: []))) }
    #expect([300, 301, 302].map { hash(at: $0, client) } == hashes)
    #expect(client.post("/maintenance/hashkv", #"{"revision":289}"#).hasSuffix("been compacted"))
    #expect(client.post("/maintenance/hashkv", #"{"revision":999}"#).hasSuffix("future revision"))
  }

  @Test("NOSPACE is listed while the leader rejects writes")
  func alarm() {
    #expect(!client.post("/maintenance/alarm", "{}").contains("alarms"))
    client.port.conditions = [NodeCondition(.memoryFull, "is at its memory.limit")]
    #expect(
      client.post("/maintenance/alarm", "{}").contains(#"[{"memberID":"1","alarm":"NOSPACE"}]"#))
    #expect(client.post("/maintenance/status", "{}").contains("alarm:NOSPACE"))
    #expect(!client.post("/maintenance/alarm", #"{"alarm":"CORRUPT"}"#).contains("alarms"))
  }

  @Test("Status reports the memory in use and its limit, and a full disk")
  func status() {
    let status = client.post("/maintenance/status", "{}")
    #expect(status.contains(#""dbSize":"300""#) && status.contains(#""dbSizeQuota":"4000""#))
    #expect(!status.contains("errors"))
    client.port.conditions = [NodeCondition(.diskFull, "has a full disk")]
    #expect(client.post("/maintenance/status", "{}").contains("has a full disk"))
  }

  @Test("a snapshot is padded to 512 bytes and ends with its SHA-256")
  func snapshot() throws {
    let grpc = try EmbeddedGRPCConnection()
    grpc.port.snapshotChunks = [Array("ab".utf8), Array("c".utf8)]
    let response = try grpc.call("/etcdserverpb.Maintenance/Snapshot", [])
    var file: [UInt8] = []
    for message in response.messages {
      var reader = ProtobufReader(message[...])
      while let field = try reader.next() { if field.number == 3 { file += try field.bytes() } }
    }
    #expect(response.grpcStatus == "0" && grpc.port.snapshotsSent == 1)
    #expect(file.count == 544 && file.prefix(512) == bytes("abc") + Array(repeating: 0, count: 509))
    #expect(file[512..<516] == [176, 100, 68, 101])
  }

  @Test("leases are listed by expiry, and then by their last renewal")
  func leaseOrder() {
    for (id, seconds) in [(9, 60), (7, 30), (8, 30), (3, 30)] {
      _ = client.post("/lease/grant", #"{"TTL":\#(seconds),"ID":\#(id)}"#)
    }
    _ = client.post("/lease/keepalive", #"{"ID":7}"#)
    let ids = client.post("/lease/leases", "{}").matches(of: /"ID":"(\d)"/).map(\.1)
    #expect(ids == ["8", "3", "7", "9"])
  }

  @Test("a transaction's events come in the order of its operations")
  func eventOrder() {
    let watch = client.watch(#"{"create_request":{"key":<a>,"range_end":<z>}}"#)
    _ = client.post(
      "/kv/txn", #"{"success":[{"request_put":{"key":<c>}},{"request_put":{"key":<b>}}]}"#)
    #expect(watch.lines.last?.matches(of: /"key":"(\w+)/).map(\.1) == ["Yw", "Yg"])
  }

  @Test("a second write of a key is rejected, though it keeps the value of a key that is missing")
  func duplicateOfMissingKey() {
    let puts = #"{"request_put":{"key":<x>}},{"request_put":{"key":<x>,"ignore_value":true}}"#
    #expect(client.post("/kv/txn", #"{"failure":[\#(puts)]}"#).hasSuffix("given in txn request"))
  }
}
