internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// A deletion of more keys than one entry should touch.
///
/// The keys left the living in one cut, and stand here as they were: the newest version of each,
/// with the older ones behind it. No tombstone is made for any of them, so the deletion costs the
/// same however many they are. What becomes of a key afterwards is a life of its own that knows
/// nothing of this one; who reads an older revision looks for it here too
/// (`StoreView.trees(at:in:)`). A compaction lets the keys go one by one, in their order.
struct RangeDeletion: Sendable {
  /// They do not exist from this revision on, unless they were written again.
  let revision: UInt64
  let range: KeyRange
  /// See `RecordInfo.order`.
  private(set) var order: UInt16 = 0
  /// Never empty: with its last key the deletion is forgotten.
  var keys = RecordTree()

  func touches(_ bounds: Bounds) -> Bool {
    range.withBounds { own in
      (own.high.map { bounds.low.precedes($0) } ?? true)
        && (bounds.high.map { own.low.precedes($0) } ?? true)
    }
  }

  /// Which keys it holds follows from the records that the state has: those of the range that were
  /// older.
  var stateHash: UInt64 {
    var writer = ByteWriter()
    write(to: &writer)
    var hash = StateHash(seed: 6)
    writer.bytes.withUnsafeBytes { hash.combine($0) }
    return hash.value
  }

  private enum End {
    static let single: UInt8 = 0
    static let before: UInt8 = 1
    static let unbounded: UInt8 = 2
    static let hasOrder: UInt8 = 16
  }

  /// ```
  /// revision u64 | start | end u8 (0 that key alone, 1 before the next, 2 none) | [key]
  /// | [order u16, if 16 is added to end]
  /// ```
  func write(to writer: inout ByteWriter) {
    writer.write(revision)
    writer.write(sized: range.start)
    let flag = order == 0 ? 0 : End.hasOrder
    defer { if order != 0 { writer.write(order) } }
    switch range.end {
    case .single: writer.write(End.single | flag)
    case .unbounded: writer.write(End.unbounded | flag)
    case .before(let bound):
      writer.write(End.before | flag)
      writer.write(sized: bound)
    }
  }

  init(revision: UInt64, range: KeyRange, order: UInt16, keys: RecordTree) {
    self.order = order
    self.revision = revision
    self.range = range
    self.keys = keys
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    revision = try reader.readUInt64()
    let start = try reader.readSized(limit: Limits.fieldBytes)
    let end = try reader.readUInt8()
    switch end & ~End.hasOrder {
    case End.single: range = .key(start)
    case End.unbounded: range = KeyRange(start: start, end: .unbounded)
    case End.before:
      let bound = try reader.readSized(limit: Limits.fieldBytes)
      range = KeyRange(start: start, end: .before(bound))
    default: throw .unknown("end of a range", value: UInt64(end))
    }
    guard end & End.hasOrder != 0 else { return }
    order = try reader.readUInt16()
    guard order > 0 else { throw .inconsistent("a range deletion's order") }
  }
}
