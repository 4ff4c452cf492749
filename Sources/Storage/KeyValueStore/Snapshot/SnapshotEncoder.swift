internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Encodes a view as chunks of 256 KiB (the last may be shorter), byte-identical on all nodes with
/// the same state. It buffers one chunk, the auxiliary tables and version pointers for 64 keys, and
/// never blocks the store.
///
///     for chunk in SnapshotEncoder(store.view()) { file.append(chunk) }
///
/// `@unchecked Sendable` is safe because the view keeps its records unchanged.
public struct SnapshotEncoder: Sequence, IteratorProtocol, @unchecked Sendable {
  private let view: StoreView
  private var writer = ByteWriter(capacity: Limits.chunkBytes)
  /// The offset of the next chunk in `writer`.
  private var readOffset = 0
  private var versions: KeyVersionIterator
  /// The number of range deletions whose snapshot section has been written or is being written.
  private var deletions = 0
  private var isAtEnd = false

  public init(_ view: StoreView) {
    self.view = view
    versions = KeyVersionIterator(view)
    writeHeader()
    if view.level > .first { writeTables() } else { writeLegacyTables() }
  }

  /// The next chunk; nil after the last.
  public mutating func next() -> [UInt8]? {
    while !isAtEnd, writer.count - readOffset < Limits.chunkBytes { writeRecord() }
    let rest = writer.bytes[readOffset...]
    guard !rest.isEmpty else { return nil }
    guard rest.count > Limits.chunkBytes else {
      defer {
        writer = ByteWriter(capacity: Limits.chunkBytes)
        readOffset = 0
      }
      return Array(rest)
    }
    let chunk = Array(rest.prefix(Limits.chunkBytes))
    readOffset += chunk.count
    if writer.count - readOffset < Limits.chunkBytes { moveRestToFront() }
    return chunk
  }

  private mutating func moveRestToFront() {
    let rest = Array(writer.bytes[readOffset...])
    writer = ByteWriter(capacity: Limits.chunkBytes)
    writer.write(raw: rest)
    readOffset = 0
  }

  private mutating func writeHeader() {
    writer.write(raw: SnapshotFormat.magic)
    writer.write(SnapshotFormat.version(at: view.level))
    if view.level > .first { writer.write(view.level.number) }
    writer.write(view.revision.number)
    writer.write(view.compacted.number)
    writer.write(view.appliedIndex.number)
    writer.write(view.appliedTime.milliseconds)
  }

  private mutating func writeLegacyTables() {
    writer.write(UInt32(view.sessions.sessions.count))
    for session in view.sessions.sessions.map({ $1 }) {
      SnapshotFormat.write(session, to: &writer)
    }
    SnapshotFormat.write(view.addresses, to: &writer)
  }

  private mutating func writeTables() {
    for table in view.tables {
      writer.write(type(of: table).name.rawValue)
      writer.write(type(of: table).version)
      writer.write(UInt32(table.itemCount))
      var written = writer
      writer = ByteWriter()
      table.forEachItem { write in
        let start = written.count
        written.write(UInt32(0))
        write(&written)
        written.patch(UInt32(written.count - start - 4), at: start)
      }
      writer = written
    }
    writer.write(SnapshotFormat.endOfTables)
  }

  private mutating func writeRecord() {
    if let version = versions.next() {
      version.record._withUnsafeGuaranteedRef {
        SnapshotFormat.write($0, isNewest: version.isNewest, to: &writer)
      }
    } else if deletions < view.deletions.count {
      writer.write(SnapshotFormat.RecordTag.deletion)
      versions = KeyVersionIterator(view, of: view.deletions[deletions])
      deletions += 1
    } else {
      writer.write(SnapshotFormat.RecordTag.end)
      writer.write(UInt64(view.live.count))
      writer.write(UInt64(view.historyCount))
      writer.write(view.stateHash)
      isAtEnd = true
    }
  }
}
