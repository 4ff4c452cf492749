internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Puts a store together from the parts of a snapshot, in their order, and refuses parts that no
/// store can have.
struct SnapshotBuilder: ~Copyable, Sendable {
  private var contents = StoreView()
  private var live = TreeBuilder()
  private var graves = TreeBuilder()
  private var garbage = Garbage()
  private var index = RevisionIndex.Builder()
  /// Deletions whose keys have begun. Those before them are the keys that exist, and the graves.
  private var deletions = 0
  // The record that came last; the next one decides whether it was superseded.
  private var last: LastRecord?

  private struct LastRecord: @unchecked Sendable {
    let record: Record
    let tag: UInt8
  }

  // Revisions and indices of any real store are far below it; sums of them cannot overflow.
  private static let numberLimit: UInt64 = 1 << 62

  mutating func readHeader(from reader: inout ByteReader) throws(DecodingFault) {
    guard try reader.readRaw(SnapshotFormat.magic.count).elementsEqual(SnapshotFormat.magic)
    else { throw .inconsistent("not a key-value store snapshot") }
    let version = try reader.readUInt8()
    guard [SnapshotFormat.releasedVersion, SnapshotFormat.version].contains(version) else {
      throw .unknown("snapshot version", value: UInt64(version))
    }
    let level = version == SnapshotFormat.version ? Level(try reader.readUInt8()) : .first
    guard level <= .newest else { throw .unknown("snapshot version", value: UInt64(level.number)) }
    let revision = Revision(try reader.readUInt64())
    let compacted = Revision(try reader.readUInt64())
    let index = LogIndex(try reader.readUInt64())
    let time = LogTime(milliseconds: try reader.readUInt64())
    guard revision >= Revision(1), revision.number < Self.numberLimit, compacted <= revision,
      index.number < Self.numberLimit, time.milliseconds < Self.numberLimit
    else {
      throw .inconsistent(
        "the store's revision, compacted revision, log index or timestamp is out of range")
    }
    contents.revision = revision
    contents.compacted = compacted
    contents.appliedIndex = index
    contents.appliedTime = time
    contents.level = level
  }

  var level: Level { contents.level }

  mutating func addItem(
    of table: TableName, version: UInt8, from reader: inout ByteReader
  ) throws(DecodingFault) {
    try contents.restore(table, version: version, from: &reader)
  }

  mutating func finish(_ table: TableName) { contents.finishRestoring(table) }

  /// See `OperationTable.restoreDuplicate`.
  mutating func addDuplicateOperation() throws(DecodingFault) {
    try contents.operations.restoreDuplicate()
  }

  /// Takes the records that are whole; false: there is none.
  mutating func addRecords(from reader: inout ByteReader) throws(DecodingFault) -> Bool {
    var all = reader
    let bytes = try all.readRaw(all.remaining)
    let count = try bytes.withUnsafeBufferPointer { buffer throws(DecodingFault) in
      var end = 0
      let bytes = UnsafeRawBufferPointer(buffer)
      while end < bytes.count {
        if bytes[end] == SnapshotFormat.Tag.deletion {
          try finishPart()
          deletions += 1
          end += 1
          continue
        }
        guard let next = try SnapshotFormat.record(in: bytes, at: end) else { break }
        try add(next.record, tag: next.tag)
        end = next.end
      }
      return end
    }
    _ = try reader.readRaw(count)
    return count > 0
  }

  private mutating func add(_ record: Record, tag: UInt8) throws(DecodingFault) {
    let modRevision = record.info.modRevision
    let newest =
      deletions == 0 ? contents.revision.number : try contents.deletions.newest(in: deletions - 1)
    guard modRevision > 1, modRevision <= newest else {
      throw .inconsistent("a record's revision is out of range")
    }
    if tag != SnapshotFormat.Tag.tombstone {
      // Each write of a key takes a revision.
      let (created, version) = (record.createRevision, record.version)
      guard created > 1, created <= modRevision, version >= 1,
        version <= modRevision - created + 1
      else { throw .inconsistent("a record's revisions contradict each other") }
    }
    try settleLast(before: record)
    last = LastRecord(record: record, tag: tag)
    contents.recordHash &+= record.stateHash
    if modRevision >= contents.compacted.number { index.add(record) }
    if tag == SnapshotFormat.Tag.live {
      live.append(record)
      if deletions == 0 {
        contents.liveBytes += record.byteCount
        if record.info.hasLease { contents.leases.attach(record.key, to: record.lease) }
      }
    } else {
      contents.historyCount += 1
      contents.historyBytes += record.byteCount
    }
  }

  /// Reads the end of the records; throws `truncated` when one stands there that is not whole.
  mutating func readEnd(from reader: inout ByteReader) throws(DecodingFault) {
    let available = reader.remaining
    guard try reader.readUInt8() == SnapshotFormat.Tag.end else {
      throw .truncated(needed: available + 1, available: available)
    }
    let liveCount = try reader.readUInt64()
    let historyCount = try reader.readUInt64()
    let hash = try reader.readUInt64()
    try finishPart()
    guard liveCount == contents.live.count, historyCount == contents.historyCount,
      deletions == contents.deletions.itemCount, hash == contents.stateHash
    else {
      throw .inconsistent("the record counts or hash do not match those stored in the snapshot")
    }
    garbage.sort()
    contents.index = index.finish()
  }

  private mutating func finishPart() throws(DecodingFault) {
    try settleLast(before: nil)
    last = nil
    if deletions == 0 {
      contents.live = live.finish()
      contents.graves = graves.finish()
    } else {
      try contents.deletions.restore(live.finish(), of: deletions - 1)
    }
  }

  var revision: Revision { contents.revision }

  var store: Store { Store(contents: contents, garbage: garbage) }

  // Records ascend; a live version is the last of its key; a superseded one is followed by what
  // superseded it, which tells when it may be dropped.
  private mutating func settleLast(before next: Record?) throws(DecodingFault) {
    guard let last else { return }
    let order = next.map { KeyOrder.compare(last.record.key, $0.key) } ?? -1
    let successor = order == 0 ? next : nil
    let ascends = successor.map { last.record.info.modRevision < $0.info.modRevision }
    guard ascends ?? (order < 0) else { throw .inconsistent("records are not in order") }
    if let successor { try check(successor, follows: last.record) }
    successor?.supersede(last.record)
    switch last.tag {
    case SnapshotFormat.Tag.live:
      if successor != nil { throw .inconsistent("a live record is not the last of its key") }
    case SnapshotFormat.Tag.tombstone:
      garbage.append(tombstone: last.record)
      guard successor == nil else { return }
      guard deletions == 0 else {
        throw .inconsistent("a deletion refers to a key that did not exist")
      }
      graves.append(last.record)
    default:
      guard let successor else {
        throw .inconsistent("a superseded record without a successor")
      }
      garbage.append(supersededBy: successor)
    }
  }

  // A record's version says what comes before it: 1 follows a tombstone or nothing.
  private func check(_ next: Record, follows last: Record) throws(DecodingFault) {
    let fits = next.version == 0 ? last.version != 0 : next.version == last.version + 1
    guard fits || next.info.past == .imported else {
      throw .inconsistent("a version does not follow the one before it")
    }
  }
}
