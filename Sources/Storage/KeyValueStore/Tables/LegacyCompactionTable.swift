internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// The revision to which the store was compacted when it was upgraded from feature level 1.
///
/// Level 1 drops the deletions at the compacted revision, so a watch cannot start there, although
/// later levels allow that. Only upgrades to level 5 or above record it, because the behavior of
/// lower levels must not change.
struct LegacyCompactionTable: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.legacyCompaction
  static let version: UInt8 = 1

  let revision: Revision

  var stateHash: UInt64 {
    var hash = StateHash(seed: 33)
    hash.combine(revision.number)
    return hash.value
  }

  var itemCount: Int { 1 }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body { $0.write(revision.number) }
  }
}
