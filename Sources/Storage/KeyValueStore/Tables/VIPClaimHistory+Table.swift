internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

extension VIPClaimHistory: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.addresses
  static let version: UInt8 = 1

  var itemCount: Int { 1 }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body { SnapshotFormat.write(self, to: &$0) }
  }

  /// A hash of all virtual IP claims, including the times at which the address was acquired and
  /// released.
  var stateHash: UInt64 {
    var hash = StateHash(seed: 4)
    hash.combine(UInt64(entries.count))
    hash.combine(forgotten.nanoseconds)
    for entry in entries {
      hash.combine(entry.term.number)
      hash.combine(entry.claim.node.number)
      hash.combine(UInt64(entry.claim.tier.code))
      hash.combine(entry.claim.releaseDelay.nanoseconds)
      hash.combine(entry.claimedAt.milliseconds)
      hash.combine(entry.heldAt.map { $0.milliseconds + 1 } ?? 0)
      hash.combine(entry.releasedAt.map { $0.milliseconds + 1 } ?? 0)
      if let downtime = entry.downtime { hash.combine(downtime.nanoseconds) }
    }
    return hash.value
  }
}
