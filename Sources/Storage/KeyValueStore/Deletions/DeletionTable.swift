internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The deletions of many keys at once that no compaction has worked off, by revision.
///
/// Of equal revisions, those of one transaction, the first took what the others cover, too.
struct DeletionTable: StateTable {
  static let name = TableName.deletions
  static let version: UInt8 = 1

  private(set) var deletions: [RangeDeletion] = []
  /// Of the keys that they hold.
  private(set) var tally = Tally()

  mutating func append(_ deletion: RangeDeletion) {
    deletions.append(deletion)
    tally += deletion.keys.root.tally
  }

  /// The first that can go.
  var nextDue: UInt64? { deletions.first?.revision }

  /// Lets go of the oldest deletion's first key, and of the deletion with its last one.
  mutating func removeFirstKey() -> Record? {
    guard !deletions.isEmpty, let record = deletions[0].keys.removeFirst() else { return nil }
    tally = tally - record.tally
    if deletions[0].keys.isEmpty { deletions.removeFirst() }
    return record
  }

  /// Those that came after `revision`.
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

  /// Their keys stand behind all other records, since they are many.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    for deletion in deletions { body { deletion.write(to: &$0) } }
  }

  /// Puts back what a snapshot says, still without its keys.
  mutating func restore(_ deletion: RangeDeletion) throws(DecodingFault) {
    guard deletion.revision >= deletions.last?.revision ?? 2 else {
      throw .inconsistent("range deletions are out of order")
    }
    deletions.append(deletion)
  }

  /// The newest revision that a key of deletion number `place` can have.
  func newest(in place: Int) throws(DecodingFault) -> UInt64 {
    guard place < deletions.count else {
      throw .inconsistent("keys refer to an unknown range deletion")
    }
    return deletions[place].revision - 1
  }

  /// Gives its keys to deletion number `place`.
  mutating func restore(_ keys: RecordTree, of place: Int) throws(DecodingFault) {
    guard place < deletions.count, keys.count > 0 else {
      throw .inconsistent("range deletions do not match their keys")
    }
    deletions[place].keys = keys
    tally += keys.root.tally
  }
}
