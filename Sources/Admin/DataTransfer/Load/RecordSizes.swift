internal import AdminSupport
internal import BinaryCodec
package import ClientProtocol
package import KeyValueClient

/// The longest key and value that a cluster takes; nil: not known.
package struct RecordSizes: Sendable {
  var keyBytes: UInt64?
  var valueBytes: UInt64?

  /// The cluster's limits. If it does not report them, it rejects oversized records itself.
  package static func of(_ client: KeyValueClient) async throws(ClientError) -> RecordSizes {
    do throws(ClientError) {
      let (key, value) = try await client.longestRecord()
      return RecordSizes(keyBytes: key, valueBytes: value)
    } catch  where error.code == .notFound || error.code == .internalError {
      return RecordSizes()
    }
  }

  /// Why the cluster will reject this record.
  func excess(of record: LoadRecord) -> String? {
    Self.excess("key", record.key, keyBytes) ?? Self.excess("value", record.value, valueBytes)
  }

  private static func excess(_ name: String, _ bytes: Bytes, _ most: UInt64?) -> String? {
    guard let most, bytes.count > most else { return nil }
    return
      "the \(name) has \(Figures.grouped(bytes.count)) bytes, but the limit is "
      + "\(Figures.grouped(most)) (GET /v1/cluster/limits)"
  }
}
