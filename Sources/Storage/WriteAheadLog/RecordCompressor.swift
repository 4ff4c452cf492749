internal import BinaryCodec

/// Compresses record bodies, backing off when recent ones were incompressible. Decisions depend
/// only on the records, so equal logs have equal bytes.
struct RecordCompressor {
  private var backoff = CompressionBackoff()

  /// Returns the compressed block, or nil if `raw` should be stored uncompressed.
  mutating func compress(_ raw: Bytes) -> [UInt8]? {
    guard raw.count >= Limits.compressionThreshold, backoff.shouldAttempt() else { return nil }
    let block = LZ4.compressBlock(raw, atMost: CompressionBackoff.maxCompressedSize(for: raw.count))
    backoff.recordAttempt(shrank: block != nil)
    return block
  }
}
