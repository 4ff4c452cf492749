internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The range deletions that compaction has not removed yet, ordered by revision.
///
/// If one transaction deletes overlapping ranges, the keys in the overlap are stored in the first
/// deletion.
struct RangeDeletionTable: ReplicatedMetadataTable, RandomAccessCollection {
  static let name = SnapshotTableTag.deletions
  static let version: UInt8 = 1

  // The queue frees memory only in whole chunks, so a removed element is set to nil.
  private var deletions = ChunkedQueue<RangeDeletion?>()
  private var hashSum: UInt64 = 0
  /// Whether `FeatureLevel.boundedWork` is active.
  var isIncremental = false
  /// The total count and size of the deleted keys.
  private(set) var stats = SubtreeStats()

  var startIndex: Int { 0 }
  var endIndex: Int { deletions.count }

  subscript(index: Int) -> RangeDeletion {
    guard let deletion = deletions[index] else {
      preconditionFailure("RangeDeletionTable: \(index)")
    }
    return deletion
  }

  mutating func append(_ deletion: RangeDeletion) {
    deletions.append(deletion)
    hashSum &+= deletion.stateHash
    stats += deletion.keys.root.stats
  }

  /// The revision of the oldest deletion, which is the next to be compacted.
  var nextDue: UInt64? { deletions.isEmpty ? nil : deletions[0]?.revision }

  /// Removes the first key of the oldest deletion, and the deletion itself once it is empty.
  mutating func removeFirstKey() -> VersionRecord? {
    guard !deletions.isEmpty, let record = deletions[0]?.keys.removeFirst() else { return nil }
    stats = stats - record.stats
    if self[0].keys.isEmpty {
      hashSum &-= self[0].stateHash
      deletions[0] = nil
      deletions.removeFirst()
      deletions.letGo(.max)
    }
    return record
  }

  /// Drops the next value of the deletion at `index`, and returns the record before and after.
  mutating func dropValue(at index: Int) -> (old: VersionRecord, new: VersionRecord)? {
    hashSum &-= self[index].stateHash
    defer { hashSum &+= self[index].stateHash }
    guard let (old, new) = deletions[index]?.dropValue() else { return nil }
    stats = stats - old.stats
    stats += new.stats
    return (old, new)
  }

  /// The deletions after `revision`.
  func since(_ revision: UInt64) -> Slice<RangeDeletionTable> {
    self[prefixCount { $0.revision <= revision }..<endIndex]
  }

  var stateHash: UInt64 {
    if isIncremental { return hashSum }
    var hash = StateHash(seed: 5)
    for deletion in self { hash.combine(deletion.stateHash) }
    return hash.value
  }

  var itemCount: Int { deletions.count }

  /// Encodes each deletion for a snapshot, without its deleted keys. There can be many such keys,
  /// so they are written separately, after all other records.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    for deletion in self { body { deletion.write(to: &$0) } }
  }

  /// Restores a deletion from a snapshot. Its keys are restored separately.
  mutating func restore(_ deletion: RangeDeletion) throws(BinaryDecodingError) {
    guard deletion.revision >= last?.revision ?? 2 else {
      throw .inconsistent("range deletions are out of order")
    }
    append(deletion)
  }

  /// The highest revision that a key in the deletion at `index` can have.
  func maxKeyRevision(in index: Int) throws(BinaryDecodingError) -> UInt64 {
    guard index < deletions.count else {
      throw .inconsistent("keys refer to an unknown range deletion")
    }
    return self[index].revision - 1
  }

  /// Attaches restored keys to the deletion at `index`.
  mutating func restore(_ keys: KeyValueBTree, of index: Int) throws(BinaryDecodingError) {
    guard index < deletions.count, keys.count > 0 else {
      throw .inconsistent("range deletions do not match their keys")
    }
    deletions[index]?.keys = keys
    stats += keys.root.stats
  }
}
