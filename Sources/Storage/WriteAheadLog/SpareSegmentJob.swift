/// A background job that creates a spare segment, or recycles or removes an obsolete file. It costs
/// a directory sync or 64 MiB of zero-filling, so it runs off the log's thread.
public struct SpareSegmentJob: Hashable, Sendable {
  enum FileOperation: Hashable, Sendable {
    case create
    /// Turns an obsolete segment into a spare, reusing its allocated blocks.
    case recycle(path: String)
    case remove(path: String)
  }

  let action: FileOperation
  let number: UInt64
  let size: Int

  /// Runs the job and makes its result durable. A failure leaves no incomplete spare, but a file to
  /// be removed may still exist.
  /// - Parameter rest: called with the length of each zero-filled chunk, so that the caller can
  ///   throttle.
  public func carryOut(
    on files: some FileSystem, rest: (Int) -> Void = { _ in }
  ) throws(FileSystemError) {
    switch action {
    case .create: try create(on: files, throttle: rest)
    case .recycle(let path): try recycle(path, on: files)
    case .remove(let path): try remove(path, on: files)
    }
  }

  private func recycle(_ path: String, on files: some FileSystem) throws(FileSystemError) {
    let spare = OnDiskFormat.sparePath(number)
    try files.rename(path, to: spare)
    do {
      try files.syncDirectory(OnDiskFormat.logDirectory)
    } catch {
      // Undo the rename, because a retry uses the old name.
      try? files.rename(spare, to: path)
      throw error
    }
  }

  // Durably rename the file before truncating it: a short segment found after a crash would count
  // as corruption.
  private func remove(_ path: String, on files: some FileSystem) throws(FileSystemError) {
    let isSnapshot = path.hasPrefix(OnDiskFormat.snapshotDirectory + "/")
    let directory = isSnapshot ? OnDiskFormat.snapshotDirectory : OnDiskFormat.logDirectory
    let temporaryPath = path + ".partial"
    var isRenamed = false
    do {
      try files.rename(path, to: temporaryPath)
      isRenamed = true
    } catch {
      // An earlier attempt may have renamed the file already.
      guard case .notFound = error else { throw error }
    }
    try files.syncDirectory(directory)
    // On a retry, an earlier sync may have failed, so the rename may not be durable (fsync(2),
    // NOTES). The file is then removed without being truncated first.
    if isRenamed { try? files.giveBackBlocks(of: temporaryPath) }
    try files.removeIfExists(temporaryPath)
    try files.syncDirectory(directory)
  }

  private func create(on files: some FileSystem, throttle: (Int) -> Void) throws(FileSystemError) {
    let partial = OnDiskFormat.sparePath(number) + ".partial"
    try files.removeIfExists(partial)
    let file = try files.create(partial)
    do {
      try file.allocate(size, rest: throttle)
      try file.sync()
      try files.rename(partial, to: OnDiskFormat.sparePath(number))
      try files.syncDirectory(OnDiskFormat.logDirectory)
    } catch {
      // Ignore a cleanup failure, so that the error from creating the segment is the one thrown.
      // The next start removes any leftover file.
      try? files.removeIfExists(partial)
      throw error
    }
  }
}
