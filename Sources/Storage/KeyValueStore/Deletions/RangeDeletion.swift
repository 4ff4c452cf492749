internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The deletion of a key range that is too large to write one tombstone per key.
///
/// The keys are split off the tree of live keys in one operation and kept here with their older
/// versions, so the cost does not depend on the number of keys. If a deleted key is written again,
/// its new version does not link to the versions kept here. Reads at older revisions must therefore
/// also search the range deletions (`StoreView.trees(at:in:)`). Compaction frees the keys one at a
/// time, in key order.
struct RangeDeletion: Sendable {
  /// The revision at which the keys were deleted.
  let revision: UInt64
  let range: KeyRange
  /// The number of writes that preceded this deletion in its transaction.
  private(set) var order: UInt16 = 0
  /// The deleted keys. The tree is never empty, because compaction removes the whole
  /// `RangeDeletion` when it frees the last key.
  var keys = KeyValueBTree()
  /// The first key that still has its value; compaction has dropped those of earlier keys. Empty if
  /// no value was dropped, and nil if all were.
  private(set) var firstWithValue: Bytes? = []

  /// Replaces the first record that still has its value by a copy without it, and returns both.
  mutating func dropValue() -> (old: VersionRecord, new: VersionRecord)? {
    var old: VersionRecord?
    firstWithValue = firstWithValue?.withUnsafeBytes { key -> Bytes? in
      var cursor = TreeCursor(keys, from: KeyPosition(key))
      old = cursor.record
      guard old != nil else { return nil }
      cursor.advance()
      return cursor.record.map { Array($0.key)[...] }
    }
    guard let old else { return nil }
    let new = VersionRecord.make(
      key: old.key, value: UnsafeRawBufferPointer(start: nil, count: 0),
      createRevision: old.createRevision, modRevision: old.info.modRevision, version: old.version,
      lease: old.lease, order: old.info.order, isImported: old.info.versionEncoding == .imported)
    keys.insert(new)
    return (old, new)
  }

  func overlaps(_ bounds: KeyBounds) -> Bool {
    range.withBounds { own in
      (own.high.map { bounds.low.precedes($0) } ?? true)
        && (bounds.high.map { own.low.precedes($0) } ?? true)
    }
  }

  /// A hash of everything but the deleted keys, which `StoreView.recordHash` already covers.
  var stateHash: UInt64 { StateHash.of(seed: 6, write) }

  private enum RangeEndTag {
    static let single: UInt8 = 0
    static let before: UInt8 = 1
    static let unbounded: UInt8 = 2
    static let hasOrder: UInt8 = 16
    static let lacksValues: UInt8 = 32
  }

  /// Encodes the deletion:
  ///
  ///     revision u64 | start | end u8 (0 single key, 1 exclusive bound, 2 unbounded) |
  ///     [bound] | [order u16, if flag 16 is set in end] |
  ///     [the first key with a value, or an empty key for none, if flag 32 is set in end]
  func write(to writer: inout ByteWriter) {
    writer.write(revision)
    writer.write(sized: range.start)
    let lacksValues = firstWithValue != []
    let flag = (order == 0 ? 0 : RangeEndTag.hasOrder) | (lacksValues ? RangeEndTag.lacksValues : 0)
    defer {
      if order != 0 { writer.write(order) }
      if lacksValues { writer.write(sized: firstWithValue ?? []) }
    }
    switch range.end {
    case .single: writer.write(RangeEndTag.single | flag)
    case .unbounded: writer.write(RangeEndTag.unbounded | flag)
    case .before(let bound):
      writer.write(RangeEndTag.before | flag)
      writer.write(sized: bound)
    }
  }

  init(revision: UInt64, range: KeyRange, order: UInt16, keys: KeyValueBTree) {
    self.order = order
    self.revision = revision
    self.range = range
    self.keys = keys
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    revision = try reader.readUInt64()
    let start = try reader.readSized(limit: Limits.fieldBytes)
    let end = try reader.readUInt8()
    switch end & ~(RangeEndTag.hasOrder | RangeEndTag.lacksValues) {
    case RangeEndTag.single: range = .key(start)
    case RangeEndTag.unbounded: range = KeyRange(start: start, end: .unbounded)
    case RangeEndTag.before:
      let bound = try reader.readSized(limit: Limits.fieldBytes)
      range = KeyRange(start: start, end: .before(bound))
    default: throw .unknown("end of a range", value: UInt64(end))
    }
    if end & RangeEndTag.hasOrder != 0 {
      order = try reader.readUInt16()
      guard order > 0 else { throw .inconsistent("a range deletion's order") }
    }
    if end & RangeEndTag.lacksValues != 0 {
      let key = try reader.readSized(limit: Limits.fieldBytes)
      firstWithValue = key.isEmpty ? nil : Array(key)[...]
    }
  }
}
