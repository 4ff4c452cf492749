/// Manages spares (preallocated files for future log segments) and the reserve file, which sets
/// aside disk space for emergencies.
///
/// When the disk is too full for a spare, the reserve file is deleted so that a snapshot can be
/// written and the log compacted. No new spare is created until there is space for both the spare
/// and the reserve file. Appends therefore never use the space that compaction needs.
struct SpareSegmentPool<Files: FileSystem> {
  let files: Files
  let options: LogOptions
  private(set) var spares: [SpareSegment]
  private(set) var hasReserve: Bool
  /// False from the reserve file's creation until a job is ordered to fill it.
  private var isReserveFilled = true
  /// Set during a shortage of something other than bytes, such as inodes or quota. The reserve file
  /// would use up what a snapshot needs, so it is not recreated until a spare has been created or
  /// an obsolete file cleaned up.
  private var isReserveDeferred = false
  private var nextNumber: UInt64
  /// Obsolete files, oldest first. Each is durably removed before the next, so that a crash never
  /// leaves a gap in the log.
  private var obsolete: [ObsoleteFile] = []
  /// Whether a job is removing or recycling the first obsolete file.
  private var isCleanupRunning = false

  init(files: Files, options: LogOptions, spares: [SpareSegment], hasReserve: Bool) {
    self.files = files
    self.options = options
    self.spares = spares
    self.hasReserve = hasReserve
    nextNumber = (spares.map(\.number).max() ?? 0) + 1
  }

  /// Ensures that a large enough spare segment exists for each of `sizes`, creating any that are
  /// missing.
  mutating func reserve(_ sizes: [Int]) throws(LogError) {
    guard !sizes.isEmpty else { return }
    forgetMissingFiles()
    var free = spares.map(\.size).sorted()
    for size in sizes.sorted() {
      if let fit = free.firstIndex(where: { $0 >= size }) {
        free.remove(at: fit)
      } else {
        try createSpare(size)
      }
    }
  }

  /// Removes and returns the smallest spare of at least `size` bytes.
  mutating func take(_ size: Int) -> SpareSegment? {
    let fitting = spares.indices.filter { spares[$0].size >= size }
    let rank = { [spares] (index: Int) in (spares[index].size, spares[index].isZeroed ? 0 : 1) }
    guard let best = fitting.min(by: { rank($0) < rank($1) }) else { return nil }
    return spares.remove(at: best)
  }

  /// Queues an obsolete segment for recycling or removal. Recycling needs no erasing: the old
  /// records carry the old segment's sequence number, so they cannot be mistaken for records of the
  /// new segment.
  mutating func retire(segment path: String, size: Int) {
    obsolete.append(ObsoleteFile(path: path, size: size, isRecyclable: true))
  }

  mutating func retire(snapshot path: String) {
    obsolete.append(ObsoleteFile(path: path, size: 0, isRecyclable: false))
  }

  /// Frees disk space for a snapshot. All preallocated segment files except one are queued for
  /// deletion. Obsolete segments that were waiting to be recycled are deleted too.
  mutating func releaseSpares() {
    for index in obsolete.indices { obsolete[index].isRecyclable = false }
    for spare in spares.dropFirst() {
      obsolete.append(ObsoleteFile(path: spare.path, size: spare.size, isRecyclable: false))
    }
    spares.removeLast(max(0, spares.count - 1))
  }

  /// Forgets spare, reserve and obsolete files that another process has deleted or truncated. None
  /// of them held needed data.
  /// - Returns: Whether the obsolete segments would make startup fail, because one is truncated or
  ///   one other than the oldest is missing.
  @discardableResult
  mutating func forgetMissingFiles() -> Bool {
    let files = files
    func isGone(_ path: String, _ size: Int) -> Bool {
      do { return try files.statusIfExists(of: path)?.size ?? -1 < size } catch { return false }
    }
    spares.removeAll { isGone($0.path, $0.size) }
    if hasReserve, isGone(OnDiskFormat.reserveFile, options.reserveSize) { hasReserve = false }
    var isBroken = false
    for (index, file) in obsolete.enumerated() where isGone(file.path, file.size) {
      obsolete[index].isRecyclable = false
      if file.path.hasSuffix(".log"), index > 0 || !isGone(file.path, 0) { isBroken = true }
    }
    return isBroken
  }

  /// Deletes the spares and the reserve at once, to make room for the copy of a lost file.
  mutating func releaseAllSpace() {
    for spare in spares { try? files.removeIfExists(spare.path) }
    spares = []
    releaseReserve()
  }

  /// The job that removes or recycles the next obsolete file. Nil if there is none or a job is
  /// already running.
  mutating func nextCleanupJob() -> SpareSegmentJob? {
    guard !isCleanupRunning, let next = obsolete.first else { return nil }
    isCleanupRunning = true
    guard next.isRecyclable, next.size == options.segmentSize, spares.count < options.spareLimit
    else { return SpareSegmentJob(action: .remove(path: next.path), number: 0, size: 0) }
    return makeJob(.recycle(path: next.path))
  }

  /// Creates a job with a unique spare file number.
  mutating func makeJob(_ action: SpareSegmentJob.FileOperation = .create) -> SpareSegmentJob {
    defer { nextNumber += 1 }
    return SpareSegmentJob(action: action, number: nextNumber, size: options.segmentSize)
  }

  /// Records a job's result. A failed cleanup is retried.
  mutating func jobFinished(_ job: SpareSegmentJob, succeeded: Bool) {
    switch job.action {
    case .create:
      if succeeded { spares.append(SpareSegment(number: job.number, size: job.size)) }
    case .fillReserve:
      if !succeeded, hasReserve { releaseReserve() }
    case .recycle:
      cleanupFinished(succeeded)
      if succeeded { spares.append(SpareSegment(number: job.number, size: job.size)) }
    case .remove:
      cleanupFinished(succeeded)
      if succeeded { restoreReserve() }
    }
  }

  private mutating func cleanupFinished(_ succeeded: Bool) {
    isCleanupRunning = false
    guard succeeded else { return }
    obsolete.removeFirst()
    isReserveDeferred = false
  }

  /// Creates a spare without zero-filling or syncing it, because this runs on the log's thread. It
  /// has a `.partial` name, which startup removes, until `SegmentHeader.install` has synced it.
  private mutating func createSpare(_ size: Int) throws(LogError) {
    let spare = SpareSegment(number: nextNumber, size: size, isZeroed: false)
    do throws(FileSystemError) {
      try allocateReserve(leavingFree: size)
      try allocate(spare.path, size)
    } catch {
      guard let cause = error.shortage else { throw LogError(error) }
      isReserveDeferred = cause != .bytes && cause != .unreservedBytes
      if hasReserve { releaseReserve() }
      throw LogError(error)
    }
    isReserveDeferred = false
    nextNumber += 1
    spares.append(spare)
  }

  /// Recreates the reserve file if it is missing, provided that at least `size` bytes of disk space
  /// would remain free. Returns whether the reserve file now exists.
  @discardableResult
  mutating func restoreReserve(leavingFree size: Int = 0) -> Bool {
    if !isReserveDeferred { try? allocateReserve(leavingFree: size) }
    return hasReserve
  }

  /// The job that writes the data of a recreated reserve file, if that is due.
  mutating func nextReserveJob() -> SpareSegmentJob? {
    guard hasReserve, !isReserveFilled else { return nil }
    isReserveFilled = true
    return SpareSegmentJob(action: .fillReserve, number: 0, size: options.reserveSize)
  }

  private mutating func allocateReserve(leavingFree size: Int) throws(FileSystemError) {
    guard !hasReserve else { return }
    guard (try? files.freeSpace()) ?? 0 >= options.reserveSize + size else {
      throw files.lackOfSpace(for: OnDiskFormat.reserveFile)
    }
    try allocate(OnDiskFormat.reserveFile, options.reserveSize)
    (hasReserve, isReserveFilled) = (true, options.reserveSize == 0)
  }

  private func allocate(_ path: String, _ size: Int) throws(FileSystemError) {
    try files.removeIfExists(path)
    do {
      try files.create(path).reserve(size)
    } catch {
      try? files.removeIfExists(path)
      throw error
    }
  }

  // Deletes the reserve file to free space on a full disk. Errors are ignored, because there is no
  // other way to free space.
  private mutating func releaseReserve() {
    try? files.removeIfExists(OnDiskFormat.reserveFile)
    // The blocks are free only once the removal is durable. An unfilled reserve file has no written
    // blocks, so it needs no sync.
    if isReserveFilled { try? files.syncDirectory("") }
    hasReserve = false
  }
}

/// A preallocated file for a future segment.
struct SpareSegment {
  let number: UInt64
  let size: Int
  /// False if the blocks are only reserved, which makes the segment's syncs slower.
  var isZeroed = true
  var path: String { OnDiskFormat.sparePath(number) + (isZeroed ? "" : ".partial") }
}

/// A file queued for removal or recycling.
private struct ObsoleteFile {
  let path: String
  let size: Int
  /// Whether the file may be reused as a spare segment.
  var isRecyclable: Bool
}
