internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Rebuilds a store from the sections of a snapshot, in order, and validates its invariants.
struct RestoredStoreBuilder: ~Copyable, Sendable {
  private var contents = StoreView()
  private var live = TreeBuilder()
  private var tombstones = TreeBuilder()
  private var garbage = ObsoleteVersionQueue()
  private var index = RevisionIndex.Builder()
  /// The number of range deletions whose snapshot section has been reached so far. It is zero while
  /// the live keys and tombstones are being read.
  private var deletions = 0
  // The most recently decoded record, kept until the next record shows whether its key has a newer
  // version.
  private var last: DecodedKeyVersion?

  private struct DecodedKeyVersion: @unchecked Sendable {
    let record: VersionRecord
    let tag: UInt8
  }

  // The exclusive upper bound for revisions, log indexes and timestamps in a snapshot. Far above
  // any real value, and low enough that adding two cannot overflow.
  private static let numberLimit: UInt64 = 1 << 62

  mutating func readHeader(from reader: inout ByteReader) throws(BinaryDecodingError) {
    guard try reader.readRaw(SnapshotFormat.magic.count).elementsEqual(SnapshotFormat.magic)
    else { throw .inconsistent("not a key-value store snapshot") }
    let version = try reader.readUInt8()
    guard [SnapshotFormat.legacyVersion, SnapshotFormat.version].contains(version) else {
      throw .unknown("snapshot version", value: UInt64(version))
    }
    let level = version == SnapshotFormat.version ? FeatureLevel(try reader.readUInt8()) : .first
    guard level <= .newest else { throw .unknown("feature level", value: UInt64(level.number)) }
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
    contents.raiseLevel(to: level)
  }

  var level: FeatureLevel { contents.level }

  mutating func addItem(
    of table: SnapshotTableTag, version: UInt8, from reader: inout ByteReader
  ) throws(BinaryDecodingError) {
    try contents.restore(table, version: version, from: &reader)
  }

  mutating func finish(_ table: SnapshotTableTag) { contents.finishRestoring(table) }

  /// Restores a duplicate of the last idempotency record, which snapshots below feature level 4 can
  /// contain.
  mutating func addDuplicateIdempotencyRecord() throws(BinaryDecodingError) {
    try contents.idempotency.restoreDuplicate()
  }

  /// Decodes and adds every complete record in `reader`. Returns false if `reader` contains no
  /// complete record.
  mutating func addRecords(from reader: inout ByteReader) throws(BinaryDecodingError) -> Bool {
    var all = reader
    let bytes = try all.readRaw(all.remaining)
    let count = try bytes.withUnsafeBufferPointer { buffer throws(BinaryDecodingError) in
      var end = 0
      let bytes = UnsafeRawBufferPointer(buffer)
      while end < bytes.count {
        if bytes[end] == SnapshotFormat.RecordTag.deletion {
          try finishSection()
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

  private mutating func add(_ record: VersionRecord, tag: UInt8) throws(BinaryDecodingError) {
    let modRevision = record.info.modRevision
    let newest =
      deletions == 0
      ? contents.revision.number : try contents.deletions.maxKeyRevision(in: deletions - 1)
    guard modRevision > 1, modRevision <= newest else {
      throw .inconsistent("a record's revision is out of range")
    }
    if tag != SnapshotFormat.RecordTag.tombstone {
      // Each write of a key uses a new revision, so its version cannot exceed the number of
      // revisions since it was created.
      let (created, version) = (record.createRevision, record.version)
      guard created > 1, created <= modRevision, version >= 1,
        version <= modRevision - created + 1
      else { throw .inconsistent("a record's revisions contradict each other") }
    }
    try finalizeLastRecord(before: record)
    last = DecodedKeyVersion(record: record, tag: tag)
    contents.recordHash &+= record.stateHash
    if modRevision >= contents.compacted.number { index.add(record) }
    if tag == SnapshotFormat.RecordTag.live {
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

  /// Reads and verifies the snapshot's trailer. Throws `truncated` if `reader` is positioned at an
  /// incomplete record instead of the trailer.
  mutating func readEnd(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let available = reader.remaining
    guard try reader.readUInt8() == SnapshotFormat.RecordTag.end else {
      throw .truncated(needed: available + 1, available: available)
    }
    let liveCount = try reader.readUInt64()
    let historyCount = try reader.readUInt64()
    let hash = try reader.readUInt64()
    try finishSection()
    guard liveCount == contents.live.count, historyCount == contents.historyCount,
      deletions == contents.deletions.itemCount, hash == contents.stateHash
    else {
      throw .inconsistent("the record counts or hash do not match those stored in the snapshot")
    }
    garbage.sort()
    contents.index = index.finish()
  }

  private mutating func finishSection() throws(BinaryDecodingError) {
    try finalizeLastRecord(before: nil)
    last = nil
    if deletions == 0 {
      contents.live = live.finish()
      contents.tombstones = tombstones.finish()
    } else {
      try contents.deletions.restore(live.finish(), of: deletions - 1)
    }
  }

  var revision: Revision { contents.revision }

  var store: Store { Store(contents: contents, garbage: garbage) }

  // Validates the previously decoded record against `next`, and links the two if they are versions
  // of one key. Records must be sorted by key and revision, a live version must be the last of its
  // key, and a superseded version must be followed by the version that replaced it.
  private mutating func finalizeLastRecord(before next: VersionRecord?) throws(BinaryDecodingError)
  {
    guard let last else { return }
    let order = next.map { KeyOrder.compare(last.record.key, $0.key) } ?? -1
    let successor = order == 0 ? next : nil
    let ascends = successor.map { last.record.info.modRevision < $0.info.modRevision }
    guard ascends ?? (order < 0) else { throw .inconsistent("records are not in order") }
    if let successor { try check(successor, follows: last.record) }
    successor?.supersede(last.record)
    switch last.tag {
    case SnapshotFormat.RecordTag.live:
      if successor != nil { throw .inconsistent("a live record is not the last of its key") }
    case SnapshotFormat.RecordTag.tombstone:
      garbage.append(tombstone: last.record)
      guard successor == nil else { return }
      guard deletions == 0 else {
        throw .inconsistent("a deletion refers to a key that did not exist")
      }
      tombstones.append(last.record)
    default:
      guard let successor else {
        throw .inconsistent("a superseded record without a successor")
      }
      garbage.append(supersededBy: successor)
    }
  }

  // Version numbers must be consecutive, and restart at 1 after a tombstone.
  private func check(_ next: VersionRecord, follows last: VersionRecord) throws(BinaryDecodingError)
  {
    let fits = next.version == 0 ? last.version != 0 : next.version == last.version + 1
    guard fits || next.info.versionEncoding == .imported else {
      throw .inconsistent("a version does not follow the one before it")
    }
  }
}
