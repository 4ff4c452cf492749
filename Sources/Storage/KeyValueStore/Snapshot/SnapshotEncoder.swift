internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Writes a view as a run of chunks of 256 KiB, the last one shorter: byte for byte equal on every
/// node whose state is equal. It holds one chunk, the tables beside the keys, and where the
/// versions of 64 keys are, and never blocks the store.
///
/// ```swift
/// for chunk in SnapshotEncoder(store.view()) { file.append(chunk) }
/// ```
/// `Sendable` as the cursors are: the view that it holds keeps every record as it is.
public struct SnapshotEncoder: Sequence, IteratorProtocol, @unchecked Sendable {
  private let view: StoreView
  private var writer = ByteWriter(capacity: Limits.chunkBytes)
  /// Where the next chunk begins in what was written.
  private var taken = 0
  private var versions: VersionWalk
  /// Deletions whose keys were begun.
  private var deletions = 0
  private var isAtEnd = false

  public init(_ view: StoreView) {
    self.view = view
    versions = VersionWalk(view)
    writeHeader()
    if view.level > .first { writeTables() } else { writeReleasedTables() }
  }

  /// The next chunk; nil after the last.
  public mutating func next() -> [UInt8]? {
    while !isAtEnd, writer.count - taken < Limits.chunkBytes { writeRecord() }
    let rest = writer.bytes[taken...]
    guard !rest.isEmpty else { return nil }
    guard rest.count > Limits.chunkBytes else {
      defer {
        writer = ByteWriter(capacity: Limits.chunkBytes)
        taken = 0
      }
      return Array(rest)
    }
    let chunk = Array(rest.prefix(Limits.chunkBytes))
    taken += chunk.count
    if writer.count - taken < Limits.chunkBytes { moveRestToFront() }
    return chunk
  }

  private mutating func moveRestToFront() {
    let rest = Array(writer.bytes[taken...])
    writer = ByteWriter(capacity: Limits.chunkBytes)
    writer.write(raw: rest)
    taken = 0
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

  private mutating func writeReleasedTables() {
    writer.write(UInt32(view.sessions.sessions.count))
    for session in view.sessions.sessions.values {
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
    } else if deletions < view.deletions.deletions.count {
      writer.write(SnapshotFormat.Tag.deletion)
      versions = VersionWalk(view, of: view.deletions.deletions[deletions])
      deletions += 1
    } else {
      writer.write(SnapshotFormat.Tag.end)
      writer.write(UInt64(view.live.count))
      writer.write(UInt64(view.historyCount))
      writer.write(view.stateHash)
      isAtEnd = true
    }
  }
}
