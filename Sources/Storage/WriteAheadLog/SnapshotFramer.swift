package import BinaryCodec
package import RaftTypes

/// Encodes serialized state in the snapshot file format: `header`, the chunks, then `footer`.
package struct SnapshotFramer: Sendable {
  package let header: [UInt8]
  /// The number of bytes encoded so far, including the header.
  private(set) var size: Int
  private(set) var totals = SnapshotTrailerTotals()
  private var checksum: UInt32
  private var backoff = CompressionBackoff()

  package init(_ descriptor: SnapshotDescriptor) {
    header = SnapshotFileFormat.header(descriptor)
    size = header.count
    checksum = Checksum.crc32c(header)
  }

  /// The next chunk of the file.
  /// - Precondition: `raw` is not empty, and no longer than `Limits.snapshotChunk`.
  package mutating func chunk(_ raw: Bytes) -> [UInt8] {
    precondition((1...Limits.snapshotChunk).contains(raw.count), "a chunk of \(raw.count) bytes")
    let shouldCompress = backoff.shouldAttempt()
    let chunk = SnapshotFileFormat.chunk(
      raw, previous: checksum, level: shouldCompress ? .full : .least)
    if shouldCompress {
      backoff.recordAttempt(
        shrank: chunk.bytes.count <= CompressionBackoff.maxCompressedSize(for: raw.count))
    }
    totals.add(raw)
    size += chunk.bytes.count
    checksum = chunk.checksum
    return chunk.bytes
  }

  package var footer: [UInt8] {
    let trailer = SnapshotFileFormat.trailer(totals, previous: checksum)
    return trailer + SnapshotFileFormat.tail(after: size + trailer.count, header: header)
  }
}
