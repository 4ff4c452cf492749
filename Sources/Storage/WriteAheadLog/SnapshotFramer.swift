package import BinaryCodec
package import RaftTypes

/// Turns the raw bytes of a state into those of a snapshot file: `header`, each chunk, `ending`.
package struct SnapshotFramer: Sendable {
  package let header: [UInt8]
  /// Bytes of the file so far.
  private(set) var size: Int
  private(set) var totals = SnapshotTotals()
  private var checksum: UInt32
  private var packing = PackingPace()

  package init(_ descriptor: SnapshotDescriptor) {
    header = SnapshotFormat.header(descriptor)
    size = header.count
    checksum = Checksum.crc32c(header)
  }

  /// The next chunk of the file.
  /// - Precondition: `raw` is not empty, and no longer than `Limits.snapshotChunk`.
  package mutating func chunk(_ raw: Bytes) -> [UInt8] {
    precondition((1...Limits.snapshotChunk).contains(raw.count), "a chunk of \(raw.count) bytes")
    let isTried = packing.isDue()
    let chunk = SnapshotFormat.chunk(raw, previous: checksum, effort: isTried ? .full : .least)
    if isTried { packing.wasTried(shrank: chunk.bytes.count <= PackingPace.room(for: raw.count)) }
    totals.count(raw)
    size += chunk.bytes.count
    checksum = chunk.checksum
    return chunk.bytes
  }

  package var ending: [UInt8] {
    let trailer = SnapshotFormat.trailer(totals, previous: checksum)
    return trailer + SnapshotFormat.tail(after: size + trailer.count, header: header)
  }
}
