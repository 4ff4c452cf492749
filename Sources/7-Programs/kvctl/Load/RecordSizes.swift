internal import BinaryCodec

/// The longest key and value that a cluster takes; nil: not known.
struct RecordSizes: Sendable {
  var keyBytes: UInt64?
  var valueBytes: UInt64?

  /// Why the cluster will refuse this record.
  func excess(of record: LoadRecord) -> String? {
    Self.excess("key", record.key, keyBytes) ?? Self.excess("value", record.value, valueBytes)
  }

  private static func excess(_ name: String, _ bytes: Bytes, _ most: UInt64?) -> String? {
    guard let most, bytes.count > most else { return nil }
    return "the \(name) has \(Figures.grouped(bytes.count)) bytes, this cluster takes "
      + "\(Figures.grouped(most)) (GET /v1/cluster/limits)"
  }
}
