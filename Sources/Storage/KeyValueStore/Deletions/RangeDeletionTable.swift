internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The range deletions that compaction has not removed yet, ordered by revision.
///
/// If one transaction deletes overlapping ranges, the keys in the overlap are stored in the first
/// deletion.
struct RangeDeletionTable: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.deletions
  static let version: UInt8 = 1

  private(set) var deletions: [RangeDeletion] = []
  /// The total count and size of the deleted keys.
  private(set) var stats = SubtreeStats()

  mutating func append(_ deletion: RangeDeletion) {
    deletions.append(deletion)
    stats += deletion.keys.root.stats
  }

  /// The revision of the oldest deletion, which is the next to be compacted.
  var nextDue: UInt64? { deletions.first?.revision }

  /// Removes the first key of the oldest deletion, and the deletion itself once it is empty.
  mutating func removeFirstKey() -> VersionRecord? {
    guard !deletions.isEmpty, let record = deletions[0].keys.removeFirst() else { return nil }
    stats = stats - record.stats
    if deletions[0].keys.isEmpty { deletions.removeFirst() }
    return record
  }

  /// The deletions after `revision`.
  func since(_ revision: UInt64) -> ArraySlice<RangeDeletion> {
    var (low, high) = (0, deletions.count)
    while low < high {
      let middle = (low + high) / 2
      if deletions[middle].revision > revision { high = middle } else { low = middle + 1 }
    }
    return deletions[low...]
  }

  var stateHash: UInt64 {
    var hash = StateHash(seed: 5)
    for deletion in deletions { hash.combine(deletion.stateHash) }
    return hash.value
  }

  var itemCount: Int { deletions.count }

  /// Encodes each deletion for a snapshot, without its deleted keys. There can be many such keys,
  /// so they are written separately, after all other records.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    for deletion in deletions { body { deletion.write(to: &$0) } }
  }

  /// Restores a deletion from a snapshot. Its keys are restored separately.
  mutating func restore(_ deletion: RangeDeletion) throws(BinaryDecodingError) {
    guard deletion.revision >= deletions.last?.revision ?? 2 else {
      throw .inconsistent("range deletions are out of order")
    }
    deletions.append(deletion)
  }

  /// The highest revision that a key in the deletion at `index` can have.
  func maxKeyRevision(in index: Int) throws(BinaryDecodingError) -> UInt64 {
    guard index < deletions.count else {
      throw .inconsistent("keys refer to an unknown range deletion")
    }
    return deletions[index].revision - 1
  }

  /// Attaches restored keys to the deletion at `index`.
  mutating func restore(_ keys: KeyValueBTree, of index: Int) throws(BinaryDecodingError) {
    guard index < deletions.count, keys.count > 0 else {
      throw .inconsistent("range deletions do not match their keys")
    }
    deletions[index].keys = keys
    stats += keys.root.stats
  }
}
