package import ClientProtocol
internal import JSONText
package import KeyValueClient

/// Writes keys and values as NDJSON, which `InputRecordStream` reads back.
package enum KeyExporter {
  /// Passes one JSON object per key to `line`, all from one revision.
  /// - Returns: how many of the exported keys have a lease.
  package static func run(
    _ query: RangeQuery, from client: KeyValueClient, consistency: Consistency, skipsLeased: Bool,
    line: ([UInt8]) throws -> Void
  ) async throws -> Int {
    var json = JSONWriter()
    var leased = 0
    for try await item in client.range(query, consistency: consistency) {
      if item.lease != nil {
        if skipsLeased { continue }
        leased += 1
      }
      json.removeAll()
      json.beginObject()
      json.member("key", data: item.key)
      json.member("value", data: item.value)
      json.endObject()
      try line(json.bytes)
    }
    return leased
  }
}
