internal import RaftTypes

/// One file of the log.
struct LogSegment {
  let sequence: UInt64
  let size: Int
  /// The highest index in any record of the segment. The segment is obsolete once the log is
  /// compacted through this index.
  var highestIndex: LogIndex
  /// Up to three synced records, with which `LogFileKeeper` detects that an older copy replaced the
  /// file: the last one at its previous check, the first one since, and the newest.
  var syncedRecordSamples: [RecordHeader] = []
  var path: String { OnDiskFormat.segmentPath(sequence) }

  mutating func noteSynced(_ record: RecordHeader?) {
    guard let record else { return }
    if syncedRecordSamples.count < 3 {
      syncedRecordSamples.append(record)
    } else {
      syncedRecordSamples[2] = record
    }
  }
}
