import BinaryCodec
import ClientProtocol
import JSONText
import KeyValueClient
import RaftTypes
import ServedStore
import TestTraits
import Testing

@testable import DataTransfer
@testable import kvctl

@Suite("kvctl moves keys and values at the size limits", .serialized, .realTime)
struct SizeLimitTests {
  private func item(_ key: Bytes, _ value: Bytes) -> KeyValue {
    KeyValue(
      key: key, value: value, createRevision: Revision(2), modRevision: Revision(2), version: 1,
      lease: nil)
  }

  private func connect() async throws -> (ServedStore, KeyValueClient) {
    let store = try await ServedStore.start()
    let configuration = ClientConfiguration(
      endpoints: [Endpoint(host: "127.0.0.1", port: store.port)], deadline: .seconds(60),
      connectTimeout: .seconds(10), replyTimeout: .seconds(60))
    return (store, KeyValueClient(configuration))
  }

  private func restore(_ items: [KeyValue], _ client: KeyValueClient) async throws {
    var rest = items[...]
    var reverter = KeyRangeReverter(client, isDryRun: false)
    try await reverter.run(.all) {
      rest.popFirst()
    } preview: { _, _ in
    }
  }

  @Test("a restore splits its transactions by bytes, whatever escapes the values need")
  func restores() async throws {
    let (store, client) = try await connect()
    let longKeys = (0..<128).map {
      item([1, UInt8($0)] + Bytes(repeating: 1, count: SizeLimits.keyBytes - 2), [])
    }
    let items =
      longKeys + [
        item([2], Bytes(repeating: 0x22, count: 400_000)),
        item([3], Bytes(repeating: 0, count: SizeLimits.valueBytes)),
      ]
    try await restore(items, client)
    for wanted in [items[127]] + items.suffix(2) {
      let isSame = try await client.get(wanted.key)?.value == wanted.value
      #expect(isSame)
    }
    try await restore([], client)
    #expect(try await client.page(RangeQuery(range: .all)).count == 0)
    withExtendedLifetime(store) {}
  }

  @Test("a restore puts back all other keys before it fails for one that is too long")
  func skips() async throws {
    let (store, client) = try await connect()
    let long = Bytes(repeating: 1, count: SizeLimits.keyBytes + 1)
    let failure = await #expect(throws: CommandFailure.self) {
      try await restore([item([], [1]), item(long, [1]), item([2], [2])], client)
    }
    #expect(failure?.message.contains("restored 1 key and deleted 0, but skipped 2 keys") == true)
    #expect(try await client.get([2] as Bytes)?.value == [2])
    withExtendedLifetime(store) {}
  }

  private func reimported(_ records: [[Bytes]]) throws -> [[Bytes]] {
    var lines: [UInt8] = []
    for record in records {
      var json = JSONWriter()
      json.beginObject()
      json.member("key", data: record[0])
      json.member("value", data: record[1])
      json.endObject()
      lines += json.bytes + [0x0a]
    }
    let file = try TemporaryFile(lines, suffix: ".ndjson")
    var source = InputRecordStream(try TextFileReader(file.path))
    try source.check()
    var found: [[Bytes]] = []
    while let record = try source.next() { found.append([record.key, record.value]) }
    return found
  }

  @Test("the longest line of an export is imported")
  func longestLine() throws {
    let record = [SizeLimits.keyBytes, SizeLimits.valueBytes].map { Bytes(repeating: 0, count: $0) }
    let isSame = try reimported([record]) == [record]
    #expect(isSame)
  }

  @Test("an export that begins with key=value has no header")
  func noHeader() throws {
    let records = [["key", "value"], ["z", "1"]].map { $0.map { Bytes($0.utf8) } }
    #expect(try reimported(records) == records)
  }

  @Test("a load has a bounded number of bytes in flight")
  func inFlight() {
    var tracker = LoadProgressTracker()
    let value = Bytes(repeating: 0, count: SizeLimits.valueBytes)
    let records = (0..<64).map {
      LoadRecord(number: $0, key: [UInt8($0)], value: value, end: InputPosition(records: $0 + 1))
    }
    for record in records where tracker.mayStart(record) { tracker.start(record) }
    #expect(tracker.inFlight == 10)
    tracker.acknowledge(records[0])
    #expect(tracker.mayStart(records[10]))
  }

  @Test("pages of an etcd shrink for large values and grow again for small ones")
  func pages() {
    var size = AdaptivePageSize()
    for _ in 0..<12 { size.received(keys: size.keys, bytes: 100 * size.keys) }
    #expect(size.keys == 2000)
    #expect(size.shrink() == true)
    size.received(keys: size.keys, bytes: SizeLimits.valueBytes * size.keys)
    #expect(size.keys == 2)
    #expect(size.shrink() == true)
    #expect(size.shrink() == false)
    for _ in 0..<12 { size.received(keys: size.keys, bytes: 100 * size.keys) }
    #expect(size.keys == 2000)
  }
}
