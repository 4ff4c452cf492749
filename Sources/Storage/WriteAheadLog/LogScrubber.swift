internal import Determinism
public import RaftTypes

/// Verifies the files of a running node's log without modifying them, to detect corruption while
/// other nodes still have intact copies.
///
/// If a file is replaced or recycled during the check, it may wrongly be reported as corrupt. That
/// is harmless, because the report concerns data that is already obsolete.
public struct LogScrubber<Files: FileSystem> {
  private let files: Files

  public init(_ files: Files) { self.files = files }

  /// The positions of the snapshots on disk, newest first.
  public func snapshots() throws(LogError) -> [LogPosition] {
    try names(OnDiskFormat.snapshotDirectory).compactMap(SnapshotFileFormat.position)
      .sorted { $0.index > $1.index }
  }

  /// The sequence numbers of all segments except the one being written, oldest first.
  public func sealedSegments() throws(LogError) -> [UInt64] {
    try names(OnDiskFormat.logDirectory).compactMap(OnDiskFormat.segmentSequence).sorted()
      .dropLast()
  }

  /// Returns the segment's records with corrupt bodies, and the segment's size. Throws `.damaged`
  /// for corruption that would prevent startup.
  public func rottenRecords(
    inSegment sequence: UInt64
  ) throws(LogError) -> (records: [RecordDescription], size: Int) {
    var notes: [LogRecoveryDiagnostic] = []
    guard let identity = try IdentityFile.read(files, repairing: false, &notes) else {
      return ([], 0)
    }
    let header = try SegmentReader.header(files, sequence, identity)
    var scanner = try SegmentScanner(files, header)
    var corrupt: [RecordDescription] = []
    while let record = try scanner.next() {
      if record.body == nil { corrupt.append(RecordDescription(record, path: scanner.path)) }
    }
    return (corrupt, header.size)
  }

  private func names(_ directory: String) throws(LogError) -> [String] {
    do { return try files.list(directory) } catch { throw LogError(error) }
  }
}

extension WriteAheadLog {
  /// Rewrites entries whose on-disk records have become corrupt. Durable after `sync`. Throws like
  /// `append`.
  /// - Precondition: `entries` are identical to those originally appended.
  public func restore(_ entries: [Entry]) throws(LogError) {
    for entry in entries where entry.index <= last.index { faulty[entry.index] = entry.term }
    try fill(entries)
  }
}
