internal import BinaryCodec
internal import EntryFormat
internal import RaftTypes

/// The records waiting for the next sync (group commit), encoded directly into one write buffer.
///
/// Invariant: the segment is synced up to `start`, and the buffer holds its bytes from that offset
/// on.
struct RecordBatch {
  /// The record that still accepts entries. Its header placeholder and uncompressed body are at the
  /// end of the buffer.
  private struct UnsealedRecord {
    let kind: RecordHeader.RecordType
    let term: Term
    let first: LogIndex
    var count: Int
    /// The offset of the record's header in the buffer.
    let head: Int

    var body: Int { head + OnDiskFormat.recordHeaderSize }
  }

  private var buffer = ByteWriter()
  private(set) var start: Int
  private(set) var chain: UInt32
  private(set) var compressor: RecordCompressor
  /// The header of the last sealed record.
  private(set) var lastRecord: RecordHeader?
  private let sequence: UInt64
  private var open: UnsealedRecord?

  /// - Parameter compressor: the compressor used for the previous segment. Reusing it preserves its
  ///   knowledge of whether recent records were compressible.
  init(
    sequence: UInt64, start: Int, chain: UInt32, compressor: RecordCompressor = RecordCompressor()
  ) {
    self.sequence = sequence
    self.start = start
    self.chain = chain
    self.compressor = compressor
  }

  var isEmpty: Bool { buffer.count == 0 }
  /// The latest possible segment offset at which the next record starts. It assumes that the record
  /// still being filled will be stored uncompressed.
  var worstCaseEnd: Int {
    open.map { end($0.head, buffer.count - $0.body) } ?? start + buffer.count
  }

  /// Adds the entries in `chunk` to the record being filled, or to a new record if that is not
  /// possible. Returns false if the record would extend beyond the segment offset `limit`.
  mutating func add(_ chunk: SingleRecordEntries, below limit: Int) -> Bool {
    if var record = open, accepts(chunk, below: limit, in: record) {
      record.count += chunk.entries.count
      open = record
    } else {
      close()
      guard end(buffer.count, chunk.size) <= limit else { return false }
      open = UnsealedRecord(
        kind: chunk.kind, term: chunk.term, first: chunk.first, count: chunk.entries.count,
        head: buffer.count)
      buffer.write(zeros: OnDiskFormat.recordHeaderSize)
    }
    let before = buffer.count
    for entry in chunk.entries { EntryFormat.write(entry, to: &buffer) }
    precondition(
      buffer.count == before + chunk.size,
      "RecordBatch: \(buffer.count - before) bytes where \(chunk.size) were announced")
    return true
  }

  private func accepts(_ chunk: SingleRecordEntries, below limit: Int, in record: UnsealedRecord)
    -> Bool
  {
    let raw = buffer.count - record.body + chunk.size
    return record.kind == chunk.kind && record.term == chunk.term
      && record.first + record.count == chunk.first
      && raw <= Limits.targetRecordBytes && end(record.head, raw) <= limit
  }

  /// Returns the segment offset at which a record ends. `head` is the offset of the record's header
  /// within the buffer, and `stored` is the size of its body.
  private func end(_ head: Int, _ stored: Int) -> Int {
    OnDiskFormat.nextRecord(head: start + head, stored: stored)
  }

  /// Finalizes the open record: header, body, zero padding to the sector boundary, header copy.
  private mutating func close() {
    guard let record = open else { return }
    open = nil
    let raw = buffer.count - record.body
    let compressed = compressor.compress(buffer.bytes[record.body...])
    if let compressed {
      buffer.truncate(to: record.body)
      buffer.write(raw: compressed)
    }
    var header = RecordHeader(
      kind: record.kind, encoding: compressed == nil ? .raw : .lz4, sequence: sequence,
      term: record.term, first: record.first, count: record.count, offset: start + record.head,
      durable: start, stored: buffer.count - record.body, raw: raw, previous: chain)
    header.checksum = buffer.bytes[record.body...].withUnsafeBytes {
      header.checksum(over: $0)
    }
    let size = OnDiskFormat.recordHeaderSize
    let copy = header.copyOffset - start
    buffer.write(zeros: copy + size - buffer.count)
    buffer.patch(size, at: record.head) { header.write(for: .head, over: $0) }
    buffer.patch(size, at: copy) { header.write(for: .copy, over: $0) }
    (chain, lastRecord) = (header.checksum, header)
  }

  /// Writes the records at `start`, zero-padded to a sector boundary because only whole sectors can
  /// bypass the page cache. On failure the batch is kept and can be written again.
  mutating func write(to file: some StoredFile) throws(FileSystemError) {
    close()
    let count = buffer.count
    buffer.write(zeros: OnDiskFormat.sectorBoundary(from: start + count) - (start + count))
    defer { buffer.truncate(to: count) }
    try file.writeThrough(buffer.bytes[...], at: start)
  }

  /// Starts the next batch once this one is durable, reusing the buffer.
  mutating func finish() {
    precondition(open == nil, "RecordBatch.finish: a record is open")
    start += buffer.count
    buffer.truncate(to: 0)
  }
}
