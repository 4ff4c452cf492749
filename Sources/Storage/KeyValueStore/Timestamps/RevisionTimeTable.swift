internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Maps log entry timestamps to revisions at one-second resolution, for reads such as "ten minutes
/// ago".
///
/// The table has one entry for each second in which a write occurred, added when that second ends.
/// The write time is known only for revisions newer than the one in the table's first entry.
struct RevisionTimeTable: ReplicatedMetadataTable {
  struct Timestamp: Sendable {
    let second: UInt64
    /// The last revision written during `second`.
    let revision: UInt64
  }

  static let name = SnapshotTableTag.moments
  static let version: UInt8 = 1

  private var timestamps = ChunkedQueue<Timestamp>()
  private(set) var stateHash: UInt64 = 0

  /// Records the last revision of a completed second, and drops entries for compacted history.
  mutating func record(_ revision: Revision, in second: UInt64, oldest: Revision) {
    guard revision.number > timestamps.last?.revision ?? 0 else { return }
    append(Timestamp(second: second, revision: revision.number))
    for _ in 0..<2 where timestamps.count > 1 {
      guard timestamps[1].revision <= oldest.number || timestamps.count > Limits.timestamps,
        let first = timestamps.first
      else { return }
      stateHash &-= Self.hash(first)
      timestamps.removeFirst()
      timestamps.letGo(1)
    }
  }

  private mutating func append(_ timestamp: Timestamp) {
    timestamps.append(timestamp)
    stateHash &+= Self.hash(timestamp)
  }

  /// The latest timestamp at or before `second`, or nil if the table does not reach back that far.
  func last(until second: UInt64) -> Timestamp? {
    let count = partitionPoint { $0.second <= second }
    return count == 0 ? nil : timestamps[count - 1]
  }

  /// The table entry for the second in which `revision` was written. Nil if the revision is too old
  /// for the table, or was written in the current second, which has no entry yet.
  func timestamp(of revision: Revision) -> Timestamp? {
    let index = partitionPoint { $0.revision < revision.number }
    return index == 0 || index == timestamps.count ? nil : timestamps[index]
  }

  var newestRevision: UInt64 { timestamps.last?.revision ?? UInt64.max }

  /// The number of leading timestamps that satisfy `isBefore`, by binary search.
  private func partitionPoint(where isBefore: (Timestamp) -> Bool) -> Int {
    var (low, high) = (0, timestamps.count)
    while low < high {
      let middle = (low + high) / 2
      if isBefore(timestamps[middle]) { low = middle + 1 } else { high = middle }
    }
    return low
  }

  private static func hash(_ timestamp: Timestamp) -> UInt64 {
    var hash = StateHash(seed: 11)
    hash.combine(timestamp.second)
    hash.combine(timestamp.revision)
    return hash.value
  }

  var itemCount: Int { timestamps.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    for timestamp in timestamps {
      body {
        $0.write(timestamp.second)
        $0.write(timestamp.revision)
      }
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let timestamp = Timestamp(second: try reader.readUInt64(), revision: try reader.readUInt64())
    if let last = timestamps.last {
      guard last.second <= timestamp.second, last.revision < timestamp.revision else {
        throw .inconsistent("revision timestamps are out of order")
      }
    }
    append(timestamp)
  }
}
