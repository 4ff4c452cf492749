internal import BinaryCodec
internal import Determinism
internal import RaftTypes

/// The log state recovered from the segments at startup.
struct RecoveredLog<Files: FileSystem> {
  private(set) var segments: [LogSegment] = []
  let file: Files.File
  private(set) var batch: RecordBatch
  private(set) var replay: LogReplay
  private let limit: LogLoadLimit?
  // The location of the first record to load into memory. Earlier records in the same segment are
  // only verified, and earlier segments are not read.
  private let replayStart: RecordLocation
  // Whether the log must be read again from the start. This is set when a record overwrites entries
  // before `replayStart`, which were not loaded into memory.
  private var needsFullReplay = false
  /// Whether the log's last sector is unreadable, so that no record can be appended in it.
  private(set) var endIsUnreadable = false
  /// The last batch that appended entries: where it begins on disk, and its lowest index.
  private var lastAppend: (sequence: UInt64, offset: Int, first: LogIndex)?
  /// Segments that became obsolete when a snapshot replaced the log, but that a crash prevented
  /// from being recycled. Oldest first.
  let obsoleteSegments: [LogSegment]

  var last: LogPosition { replay.last }

  var lastBatchStart: LogIndex? { lastAppend?.first }

  var faulty: SortedMap<LogIndex, Term> {
    SortedMap(
      replay.slots.lazy.compactMap { slot -> (LogIndex, Term)? in
        guard case .faulty(let position) = slot else { return nil }
        return (position.index, position.term)
      })
  }

  private struct RecordLocation {
    let sequence: UInt64
    let offset: Int

    func isAfter(_ header: RecordHeader) -> Bool {
      (header.sequence, header.offset) < (sequence, offset)
    }
  }

  /// Reads the segments that are needed at startup, then rewrites and syncs the last batch of
  /// records.
  ///
  /// For older segments, only the headers are read, to determine their log positions. Their records
  /// are needed only if the snapshot is corrupt, and the background scrubber verifies them later.
  ///
  /// - Parameter covered: the last index covered by a valid snapshot.
  /// - Parameter tail: how many bytes to load from segments that the snapshot fully covers.
  static func read(
    _ files: Files, _ identity: DiskIdentity, covered: LogIndex, tail: Int,
    limit: LogLoadLimit? = nil, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) -> RecoveredLog {
    var attemptNotes = notes
    var log = try RecoveredLog(files, identity, covered: covered, tail: tail, limit, &attemptNotes)
    if log.needsFullReplay {
      attemptNotes = notes
      log = try RecoveredLog(files, identity, covered: .zero, tail: 0, limit, &attemptNotes)
    }
    notes = attemptNotes
    return log
  }

  private init(
    _ files: Files, _ identity: DiskIdentity, covered: LogIndex, tail: Int,
    _ limit: LogLoadLimit?, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) {
    self.limit = limit
    let headers = try Self.headers(files, identity)
    let start = headers.lastIndex { $0.isReset } ?? 0
    obsoleteSegments = headers[..<start].map {
      LogSegment(sequence: $0.sequence, size: $0.size, highestIndex: $0.base.index)
    }
    let live = headers[start...]
    guard let first = live.first, let end = live.last else {
      throw .damaged(
        CorruptionReport(
          path: OnDiskFormat.logDirectory, offset: 0, finding: "there is no log segment"))
    }
    do {
      file = try files.open(OnDiskFormat.segmentPath(end.sequence))
    } catch {
      throw LogError(error)
    }
    let replayStart = Self.replayStart(live, covered, tail)
    self.replayStart = replayStart
    let unread = live.prefix { $0.sequence < replayStart.sequence }
    let toRead = live.dropFirst(unread.count)
    let base = toRead.first?.base ?? first.base
    replay = LogReplay(base: base, lastSkipped: unread.isEmpty ? .zero : base.index)
    batch = RecordBatch(sequence: end.sequence, start: OnDiskFormat.firstRecord, chain: 0)
    // The highest log index of an unread segment is taken from the next segment's header, which
    // records the last index before that segment. If the unread segment contains higher indexes,
    // later appends have overwritten those entries.
    segments = zip(unread, live.dropFirst()).map { header, next in
      LogSegment(
        sequence: header.sequence, size: header.size, highestIndex: next.base.index)
    }
    for (header, next) in zip(toRead, toRead.dropFirst().map(Optional.some) + [nil]) {
      var scanner = try SegmentScanner(files, header)
      let noted = notes.count
      try read(&scanner, next, &notes)
      guard !needsFullReplay else { return }
      notes.insert(
        contentsOf: scanner.unreadable.map { .unreadableSector(path: scanner.path, offset: $0) },
        at: noted)
    }
  }

  private static func replayStart(
    _ headers: ArraySlice<SegmentHeader>, _ covered: LogIndex, _ tail: Int
  ) -> RecordLocation {
    guard var last = headers.lastIndex(where: { $0.base.index < covered }) else {
      return RecordLocation(sequence: 0, offset: 0)
    }
    var missing = tail
    while missing > 0, last > headers.startIndex {
      last -= 1
      missing -= headers[last].size
    }
    return RecordLocation(sequence: headers[last].sequence, offset: max(0, -missing))
  }

  private static func headers(
    _ files: Files, _ identity: DiskIdentity
  ) throws(LogError) -> [SegmentHeader] {
    let names: [String]
    do {
      names = try files.list(OnDiskFormat.logDirectory)
    } catch {
      throw LogError(error)
    }
    var headers: [SegmentHeader] = []
    for sequence in names.compactMap(OnDiskFormat.segmentSequence).sorted() {
      let header = try SegmentReader.header(files, sequence, identity)
      if let previous = headers.last, !header.isReset, previous.sequence + 1 != sequence {
        throw .damaged(
          CorruptionReport(
            path: OnDiskFormat.segmentPath(previous.sequence + 1), offset: 0,
            finding: "a log segment is missing from the sequence"))
      }
      headers.append(header)
    }
    return headers
  }

  private mutating func read(
    _ scanner: inout SegmentScanner<Files>, _ next: SegmentHeader?,
    _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) {
    var segment = LogSegment(
      sequence: scanner.header.sequence, size: scanner.header.size,
      highestIndex: scanner.header.base.index)
    scanner.keepsLastBatch = next == nil
    while let record = try scanner.next() {
      try apply(record, scanner.path, &notes)
      guard !needsFullReplay else { return }
      segment.highestIndex = max(segment.highestIndex, record.header.last)
      segment.noteSynced(record.header)
    }
    segments.append(segment)
    if let next {
      guard next.previous == scanner.chain, next.base == replay.last else {
        throw Self.gapError(
          scanner, "the next segment starts with the continuation of a different record")
      }
    } else {
      try recoverTail(&scanner, &notes)
    }
  }

  private mutating func apply(
    _ record: ScannedRecord, _ path: String, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) {
    let header = record.header
    if header.kind == .append { recordAppend(header) }
    if header.kind == .append, replayStart.isAfter(header) {
      needsFullReplay = !replay.skip(header)
    } else {
      try replayRecord(record, path)
      if let limit { replay.unload(to: limit) }
    }
    if record.body == nil {
      notes.append(
        .faultyRecord(
          path: path, offset: header.offset,
          first: LogPosition(term: header.term, index: header.first),
          last: LogPosition(term: header.term, index: header.last)))
    } else if !record.headIsValid || !record.copyIsValid {
      let offset = record.headIsValid ? header.copyOffset : header.offset
      notes.append(.identityRestored(path: path, offset: offset))
    }
  }

  // The records of one batch have the same synced offset.
  private mutating func recordAppend(_ header: RecordHeader) {
    var first = header.first
    if let lastAppend, (lastAppend.sequence, lastAppend.offset) == (header.sequence, header.durable)
    {
      first = min(first, lastAppend.first)
    }
    lastAppend = (header.sequence, header.durable, first)
  }

  private mutating func replayRecord(_ record: ScannedRecord, _ path: String)
    throws(LogError)
  {
    let header = record.header
    var entries: [Entry]?
    do {
      entries = try record.body.map { body throws(BinaryDecodingError) in
        try RecordBody.decode(body, as: header)
      }
    } catch {
      throw .damaged(NewerFormatError(error).report(path: path, offset: header.offset))
    }
    // If this record overwrites entries that replay skipped, the log must be replayed again without
    // skipping.
    needsFullReplay = header.kind == .append && replay.hasSkipped(header.first)
    guard !needsFullReplay, !replay.apply(header, entries) else { return }
    throw .damaged(
      CorruptionReport(
        path: path, offset: header.offset,
        finding:
          "entries start at index \(header.first), but the preceding log ends at \(replay.last)"))
  }

  // Prepares the last segment for appending. The last valid record may be followed by zeros, stale
  // records of a recycled file, or a torn write. Throws if synced data turns out to be unreadable.
  private mutating func recoverTail(
    _ scanner: inout SegmentScanner<Files>, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) {
    switch try scanner.tail() {
    case .corrupt(let proof):
      throw Self.gapError(
        scanner, "the record at byte \(proof) shows that the unreadable record had been synced")
    case .torn: notes.append(.tornTailCut(path: scanner.path, offset: scanner.position))
    case .empty: break
    }
    try rewrite(scanner.lastBatch(), upTo: scanner.position, skipping: scanner.unreadable)
    let sector = scanner.position / OnDiskFormat.sectorSize * OnDiskFormat.sectorSize
    endIsUnreadable = scanner.unreadable.contains(sector)
    batch = RecordBatch(
      sequence: scanner.header.sequence, start: scanner.position, chain: scanner.chain)
  }

  // The data just read may exist only in the page cache: after a failed sync, the kernel marks
  // pages clean that never reached the disk. Rewriting the last batch makes it durable before
  // anything relies on it. Unreadable sectors are skipped.
  private func rewrite(_ bytes: Bytes, upTo end: Int, skipping unreadable: [Int]) throws(LogError) {
    guard !bytes.isEmpty else { return }
    do {
      var start = end - bytes.count
      for sector in unreadable where sector + OnDiskFormat.sectorSize > start {
        guard sector < end else { break }
        if sector > start {
          try file.write(bytes.suffix(end - start).prefix(sector - start), at: start)
        }
        start = sector + OnDiskFormat.sectorSize
      }
      if start < end { try file.write(bytes.suffix(end - start), at: start) }
      try file.sync()
    } catch {
      throw .poisoned(error)
    }
  }

  private static func gapError(_ scanner: SegmentScanner<Files>, _ reason: String) -> LogError {
    .damaged(
      CorruptionReport(
        path: scanner.path, offset: scanner.position,
        finding: "unreadable record, although \(reason)"))
  }
}
