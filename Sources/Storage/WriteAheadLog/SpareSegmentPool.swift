internal import BinaryCodec
internal import Determinism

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
    guard let best = fitting.min(by: { spares[$0].size < spares[$1].size }) else { return nil }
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
    if succeeded { obsolete.removeFirst() }
  }

  private mutating func createSpare(_ size: Int) throws(LogError) {
    guard restoreReserve(leavingFree: size) else {
      throw .diskFull(path: OnDiskFormat.reserveFile)
    }
    let job = SpareSegmentJob(action: .create, number: nextNumber, size: size)
    nextNumber += 1
    do {
      try job.carryOut(on: files)
    } catch {
      guard case .noSpace(let path) = error else { throw .file(error) }
      releaseReserve()
      throw .diskFull(path: path)
    }
    jobFinished(job, succeeded: true)
  }

  /// Recreates the reserve file if it is missing, provided that at least `size` bytes of disk space
  /// would remain free. Returns whether the reserve file now exists.
  @discardableResult
  mutating func restoreReserve(leavingFree size: Int = 0) -> Bool {
    guard !hasReserve else { return true }
    guard let free = try? files.freeSpace(), free >= options.reserveSize + size else {
      return false
    }
    hasReserve = (try? Self.makeReserve(files, options)) != nil
    return hasReserve
  }

  // Deletes the reserve file to free space on a full disk. Errors are ignored, because there is no
  // other way to free space.
  private mutating func releaseReserve() {
    try? files.removeIfExists(OnDiskFormat.reserveFile)
    try? files.syncDirectory("")
    hasReserve = false
  }

  static func makeReserve(_ files: Files, _ options: LogOptions) throws(FileSystemError) {
    try files.removeIfExists(OnDiskFormat.reserveFile)
    let file = try files.create(OnDiskFormat.reserveFile)
    do {
      // Use random data: zeros would reserve no space on compressing file systems such as ZFS and
      // btrfs.
      var random = SeededRandom(seed: UInt64(options.reserveSize))
      for start in stride(from: 0, to: options.reserveSize, by: Limits.reserveWriteSize) {
        let count = min(Limits.reserveWriteSize, options.reserveSize - start)
        try file.writeThrough(randomBytes(count, &random)[...], at: start)
      }
      try file.sync()
      try files.syncDirectory("")
    } catch {
      try files.removeIfExists(OnDiskFormat.reserveFile)
      throw error
    }
  }
}

extension SpareSegmentPool {
  private static func randomBytes(_ count: Int, _ random: inout SeededRandom) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: count)
    bytes.withUnsafeMutableBytes { buffer in
      for offset in stride(from: 0, to: count - 7, by: 8) {
        buffer.storeBytes(of: random.next(), toByteOffset: offset, as: UInt64.self)
      }
    }
    return bytes
  }
}

/// A preallocated file for a future segment.
struct SpareSegment {
  let number: UInt64
  let size: Int
  var path: String { OnDiskFormat.sparePath(number) }
}

/// A file queued for removal or recycling.
private struct ObsoleteFile {
  let path: String
  let size: Int
  /// Whether the file may be reused as a spare segment.
  var isRecyclable: Bool
}
