internal import BinaryCodec
public import RaftTypes

/// Reads log entries from the segment files after they have been evicted from memory.
///
/// Read-only, and safe to run concurrently with the thread that owns the log. A term and index
/// identify one entry forever (Raft §5.3), and a record's checksum covers the terms, indexes and
/// payloads. So if a segment is recycled or written concurrently, the reader finds fewer entries,
/// never wrong ones.
public struct LogReader<Files: FileSystem> {
  private let files: Files
  /// Cursors of recent reads, newest last.
  private var cursors: [ReadCursor] = []

  /// The location where an earlier read ended, cached because reads are usually sequential.
  private struct ReadCursor {
    /// The first log index requested by the read that created this cursor. `highest` is the highest
    /// log index that the cursor has scanned.
    let first: LogIndex
    var highest: LogIndex
    var sequence: UInt64
    /// The offset of the next record; `chain` is the checksum of the previous record.
    var offset: Int
    var chain: UInt32

    /// Whether all entries from index `first` on are located after this cursor.
    func canResume(at first: LogIndex) -> Bool { self.first <= first && highest < first }
  }

  /// The maximum number of cached read cursors. Each lagging follower needs one, and more than four
  /// rarely lag at once.
  private static var maxCursors: Int { 4 }

  public init(_ files: Files) { self.files = files }

  /// Returns the entries at `positions`, which must be ascending. Unreadable entries are omitted.
  public mutating func entries(at positions: [LogPosition]) -> [Entry] {
    guard let first = positions.first?.index else { return [] }
    var search = EntrySearch(positions)
    do throws(LogError) {
      try read(from: first, for: &search)
    } catch {
      // Return the entries read before the error.
    }
    return search.found
  }

  private mutating func read(from first: LogIndex, for search: inout EntrySearch) throws(LogError) {
    let headers = try segments(from: first)
    var cursor = takeCursor(before: first, within: headers)
    for header in headers where header.sequence >= cursor?.sequence ?? .zero {
      var current = ReadCursor(
        first: cursor?.first ?? first, highest: cursor?.highest ?? .zero,
        sequence: header.sequence, offset: OnDiskFormat.firstRecord, chain: header.previous)
      if let cursor, cursor.sequence == header.sequence { current = cursor }
      try scan(header, using: &current, for: &search)
      cursor = current
      if search.isComplete { break }
    }
    if let cursor { cursors.append(cursor) }
    if cursors.count > Self.maxCursors { cursors.removeFirst() }
  }

  /// Finds the cached cursor that is closest to the log index `first` without having passed it, and
  /// removes it from the cache. Only cursors in the given segments are considered.
  private mutating func takeCursor(before first: LogIndex, within headers: [SegmentHeader])
    -> ReadCursor?
  {
    let candidates = cursors.indices.filter { candidate in
      cursors[candidate].canResume(at: first)
        && headers.contains { $0.sequence == cursors[candidate].sequence }
    }
    let closest = candidates.max { cursors[$0].highest < cursors[$1].highest }
    return closest.map { cursors.remove(at: $0) }
  }

  /// The headers of the segments that may have the entry at `first` and later ones, oldest first.
  private func segments(from first: LogIndex) throws(LogError) -> [SegmentHeader] {
    var notes: [LogRecoveryDiagnostic] = []
    guard let identity = try IdentityFile.read(files, repairing: false, &notes) else { return [] }
    let names: [String]
    do { names = try files.list(OnDiskFormat.logDirectory) } catch { throw LogError(error) }
    var headers: [SegmentHeader] = []
    for sequence in names.compactMap(OnDiskFormat.segmentSequence).sorted().reversed() {
      // Skip a segment that was just recycled or is corrupt.
      guard let header = try? SegmentReader.header(files, sequence, identity) else { continue }
      headers.append(header)
      if header.isReset || header.base.index < first { break }
    }
    return headers.reversed()
  }

  /// Scans one segment until all wanted entries are found or its records end. The cursor stays
  /// before the record that completed the search, because the next read may need more entries from
  /// that record.
  private mutating func scan(
    _ header: SegmentHeader, using cursor: inout ReadCursor, for search: inout EntrySearch
  ) throws(LogError) {
    var scanner = try SegmentScanner(files, header, from: (cursor.offset, cursor.chain))
    while let record = try scanner.next() {
      search.collect(record)
      guard !search.isComplete else { return }
      cursor.offset = scanner.position
      cursor.chain = scanner.chain
      cursor.highest = max(cursor.highest, record.header.last)
    }
  }

  /// The wanted positions, and the entries found so far.
  private struct EntrySearch {
    private let positions: [LogPosition]
    private var entries: [Entry?]
    private var missing: Int

    /// - Parameter positions: the log positions to find, in ascending order. Must not be empty.
    init(_ positions: [LogPosition]) {
      self.positions = positions
      entries = Array(repeating: nil, count: positions.count)
      missing = positions.count
    }

    var isComplete: Bool { missing == 0 }
    var found: [Entry] { entries.compactMap { $0 } }

    mutating func collect(_ record: ScannedRecord) {
      let header = record.header
      var offset = lowerBound(of: header.first)
      guard offset < positions.count, positions[offset].index <= header.last,
        let body = record.body, let read = try? RecordBody.decode(body, as: header)
      else { return }
      for entry in read where offset < positions.count && entry.index == positions[offset].index {
        if entry.position == positions[offset] {
          if entries[offset] == nil { missing -= 1 }
          entries[offset] = entry
        }
        offset += 1
      }
    }

    /// The offset in `positions` of the first position at or after `index`.
    private func lowerBound(of index: LogIndex) -> Int {
      var (low, high) = (0, positions.count)
      while low < high {
        let middle = (low + high) / 2
        if positions[middle].index < index { low = middle + 1 } else { high = middle }
      }
      return low
    }
  }
}
