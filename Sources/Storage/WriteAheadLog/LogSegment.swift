internal import RaftTypes

/// One file of the log.
struct LogSegment {
  let sequence: UInt64
  let size: Int
  /// The highest index in any record of the segment. The segment is obsolete once the log is
  /// compacted through this index.
  var highestIndex: LogIndex
  var path: String { OnDiskFormat.segmentPath(sequence) }
}
