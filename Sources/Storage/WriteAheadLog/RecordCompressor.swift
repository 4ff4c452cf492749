internal import BinaryCodec

/// Compresses record bodies, and tries less often while recent bodies have been incompressible. The
/// decision to compress depends only on the records, so the same sequence of records always
/// produces the same bytes.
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
