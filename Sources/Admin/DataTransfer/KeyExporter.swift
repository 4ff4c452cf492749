package import ClientProtocol
internal import JSONText
package import KeyValueClient

/// Writes keys and values as NDJSON, which `InputRecordStream` reads back.
package enum KeyExporter {
  /// Passes one JSON object per key to `line`, all from one revision.
  package static func run(
    _ query: RangeQuery, from client: KeyValueClient, consistency: Consistency, skipsLeased: Bool,
    line: ([UInt8]) throws -> Void
  ) async throws {
    var json = JSONWriter()
    for try await item in client.range(query, consistency: consistency) {
      if skipsLeased, item.lease != nil { continue }
      json.removeAll()
      json.beginObject()
      json.member("key", data: item.key)
      json.member("value", data: item.value)
      if let lease = item.lease { json.member("lease", lease.number) }
      json.endObject()
      try line(json.bytes)
    }
  }
}
