internal import AdminSupport
internal import BinaryCodec
package import ClientProtocol
package import KeyValueClient

/// A cluster's maximum key and value sizes. A limit is nil if it is unknown.
package struct RecordSizeLimits: Sendable {
  var keyBytes: UInt64?
  var valueBytes: UInt64?

  /// Fetches the cluster's size limits. If the cluster does not report them, both are nil, and
  /// oversized records are rejected only when they are written.
  package static func of(_ client: KeyValueClient) async throws(ClientError) -> RecordSizeLimits {
    do throws(ClientError) {
      let (key, value) = try await client.recordSizeLimits()
      return RecordSizeLimits(keyBytes: key, valueBytes: value)
    } catch  where error.code == .notFound || error.code == .internalError {
      return RecordSizeLimits()
    }
  }

  /// Returns an error message if the record exceeds a limit.
  func violation(of record: LoadRecord) -> String? {
    Self.violation("key", record.key, keyBytes) ?? Self.violation("value", record.value, valueBytes)
  }

  private static func violation(_ name: String, _ bytes: Bytes, _ limit: UInt64?) -> String? {
    guard let limit, bytes.count > limit else { return nil }
    return
      "the \(name) has \(NumberFormat.grouped(bytes.count)) bytes, but the limit is "
      + "\(NumberFormat.grouped(limit)) (GET /v1/cluster/limits)"
  }
}
