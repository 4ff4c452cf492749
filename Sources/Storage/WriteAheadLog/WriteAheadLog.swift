internal import BinaryCodec
internal import Determinism
public import RaftTypes

/// A node's persistent state: log segments, hard state and snapshot files in one data directory.
/// `OnDiskFormat` describes the layout and its crash safety.
///
/// Synchronous and owned by one thread. Appends are buffered, and `sync` makes them durable with
/// one write and one fdatasync (group commit). An entry must not be acknowledged until `sync` has
/// returned a position at or beyond it.
///
/// A failed write or sync poisons the log: every later call throws `.poisoned`, and the node must
/// stop, because the kernel may have dropped the pages and would report success next time (pitfall
/// 48).
public final class WriteAheadLog<Files: FileSystem> {
  let files: Files
  /// Sizes chosen when the log was opened.
  public let options: LogOptions
  /// The cluster, node and disk that the directory belongs to.
  public let identity: DiskIdentity
  /// The log's segments, oldest first. New records are appended to the last one.
  var segments: [LogSegment]
  var file: Files.File
  var batch: RecordBatch
  var spares: SpareSegmentPool<Files>
  var hardStateFile: HardStateFile<Files>
  /// The indexes and terms of corrupt entries that have not been repaired yet.
  var faulty: SortedMap<LogIndex, Term>
  var poison: FileSystemError?
  /// The position in `SyncedEndFile`, or the origin if there is none.
  var syncedEnd = LogPosition.origin
  /// Corrupt entries from this index on may be a torn write from a crash before this process
  /// started.
  var possiblyTornFrom: LogIndex

  /// The position of the last entry, durable or not.
  public internal(set) var last: LogPosition
  /// The position of the last entry that `sync` made durable.
  public internal(set) var durable: LogPosition
  /// The snapshots on the disk, newest first; at most two.
  public internal(set) var snapshots: [SnapshotFile]

  init(
    files: Files, options: LogOptions, identity: DiskIdentity, opened: RecoveredLog<Files>,
    spares: SpareSegmentPool<Files>, hardStateFile: HardStateFile<Files>, snapshots: [SnapshotFile]
  ) {
    self.files = files
    self.options = options
    self.identity = identity
    segments = opened.segments
    file = opened.file
    batch = opened.batch
    self.spares = spares
    self.hardStateFile = hardStateFile
    faulty = opened.faulty
    possiblyTornFrom = opened.lastBatchStart ?? opened.last.index.next
    last = opened.last
    durable = opened.last
    self.snapshots = snapshots
  }

  /// The number of bytes in use in the segment files, including padding.
  public var sizeOnDisk: Int {
    // A plain loop is faster than `dropLast().reduce`, which matters because the size is computed
    // after every sync.
    var size = batch.worstCaseEnd
    for segment in segments { size += segment.size }
    return size - segments[segments.count - 1].size
  }

  /// Appends consecutive entries, replacing any conflicting log suffix from the first entry's index
  /// (Raft §5.3). Durable after `sync`.
  ///
  /// Throws `.diskFull`, without appending anything, if there is no space.
  /// - Precondition: the first index is at most one beyond the last.
  public func append(_ entries: [Entry]) throws(LogError) {
    try rejectIfPoisoned()
    guard let head = entries.first, let end = entries.last else { return }
    precondition(
      head.index.number >= 1 && head.index <= last.index.next
        && end.index == head.index + (entries.count - 1),
      "append \(head.position)...\(end.position) to a log that ends at \(last)")
    let chunks = SingleRecordEntries.chunks(.append, entries)
    // The first append of a new term may use the space reserved at the end of the segment. A new
    // leader cannot serve reads until a quorum has stored an entry of its term, so without this
    // reserve, full disks would block reads as well as writes.
    let isElection = last.term < hardStateFile.hardState.term
    try spares.reserve(requiredSegmentSizes(for: chunks, keepingElectionReserve: !isElection))
    try forgetSyncedEnd(overwritingFrom: head.index)
    for chunk in chunks {
      try enqueue(chunk)
      last = LogPosition(term: chunk.term, index: chunk.next.previous)
    }
    if let highestFaulty = faulty.keys.last, highestFaulty >= head.index {
      faulty.removeAll { index, _ in index >= head.index }
    }
  }

  /// Repairs corrupt entries. Each given entry replaces the corrupt entry with the same term and
  /// index, and is ignored if there is no such entry. Nothing is truncated, so a crash during
  /// repair cannot lose later entries. The repair is durable after `sync`. Throws the same errors
  /// as `append`.
  public func fill(_ entries: [Entry]) throws(LogError) {
    try rejectIfPoisoned()
    let wanted = entries.filter { faulty[$0.index] == $0.term }
    let chunks = SingleRecordEntries.chunks(.repair, wanted)
    try spares.reserve(requiredSegmentSizes(for: chunks, keepingElectionReserve: false))
    for chunk in chunks { try enqueue(chunk) }
    for entry in wanted { faulty.remove(entry.index) }
  }

  /// The positions of corrupt entries awaiting repair, in ascending order.
  public var faultySlots: [LogPosition] {
    faulty.map { LogPosition(term: $0.1, index: $0.0) }
  }

  /// Makes all appends and repairs durable with one write and one fdatasync. Returns the last
  /// durable position.
  ///
  /// Throws `.diskFull` if the write runs out of space, which only happens on copy-on-write file
  /// systems; a later `sync` retries the batch. Any other failure poisons the log.
  @discardableResult
  public func sync() throws(LogError) -> LogPosition {
    try rejectIfPoisoned()
    if !batch.isEmpty {
      do {
        try batch.write(to: file)
      } catch {
        if error.shortage != nil { throw LogError(error) }
        throw poisoned(error)
      }
      try poisonOnFailure { () throws(FileSystemError) in try file.sync() }
      batch.finish()
      segments[segments.count - 1].noteSynced(batch.lastRecord)
    }
    durable = last
    return durable
  }

  private func enqueue(_ chunk: SingleRecordEntries) throws(LogError) {
    if !batch.add(chunk, below: segments[segments.count - 1].size) {
      try rotate(for: chunk)
      let fits = batch.add(chunk, below: segments[segments.count - 1].size)
      precondition(fits, "a new segment is too small for \(chunk.size) bytes")
    }
    let highest = segments[segments.count - 1].highestIndex
    segments[segments.count - 1].highestIndex = max(highest, chunk.next.previous)
  }

  // Returns the sizes of the additional segment files needed to store `chunks`, assuming that each
  // chunk becomes one uncompressed record.
  //
  // The end of each segment is reserved for a new leader's first entry, so that this entry can be
  // stored even on a full disk. Other entries may use that space only after the next segment file
  // has been allocated.
  private func requiredSegmentSizes(for chunks: [SingleRecordEntries], keepingElectionReserve: Bool)
    -> [Int]
  {
    var needed: [Int] = []
    var position = batch.worstCaseEnd
    var limit = segments[segments.count - 1].size
    for chunk in chunks {
      let stored = chunk.size
      if OnDiskFormat.nextRecord(head: position, stored: stored) > limit {
        limit = OnDiskFormat.segmentSize(nominal: options.segmentSize, stored: stored)
        needed.append(limit)
        position = OnDiskFormat.firstRecord
      }
      position = OnDiskFormat.nextRecord(head: position, stored: stored)
    }
    if keepingElectionReserve, position > limit - options.electionReserve {
      needed.append(options.segmentSize)
    }
    return needed
  }

  func rejectIfPoisoned() throws(LogError) {
    if let poison { throw .poisoned(poison) }
  }

  func poisoned(_ error: FileSystemError) -> LogError {
    poison = error
    return .poisoned(error)
  }

  /// Runs `body`. If it throws, marks the log as failed, so that all later writes throw
  /// `.poisoned`.
  func poisonOnFailure<Result>(
    _ body: () throws(FileSystemError) -> Result
  ) throws(LogError) -> Result {
    do { return try body() } catch { throw poisoned(error) }
  }
}
