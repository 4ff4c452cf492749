/// Work on the log's files for another thread: make a spare segment, or turn a file that nobody
/// needs into one, or remove it. Each takes as long as the sync of a directory or 64 MiB of zeros,
/// and the log does not wait for it.
public struct SpareOrder: Hashable, Sendable {
  enum Work: Hashable, Sendable {
    case make
    /// A segment that nobody needs becomes a spare: its blocks are allocated already.
    case recycle(path: String)
    case remove(path: String)
  }

  let work: Work
  let number: UInt64
  let size: Int

  /// Does the work, durably. After a failure there is no half-made spare, and a file that was to be
  /// removed may still be there.
  /// - Parameter rest: see `StoredFile.allocate`.
  public func carryOut(
    on files: some FileSystem, rest: (Int) -> Void = { _ in }
  ) throws(FileFault) {
    switch work {
    case .make: try make(on: files, rest: rest)
    case .recycle(let path): try recycle(path, on: files)
    case .remove(let path): try remove(path, on: files)
    }
  }

  private func recycle(_ path: String, on files: some FileSystem) throws(FileFault) {
    let spare = OnDiskFormat.sparePath(number)
    try files.rename(path, to: spare)
    do {
      try files.syncDirectory(OnDiskFormat.logDirectory)
    } catch {
      // The next attempt looks for the old name.
      try? files.rename(spare, to: path)
      throw error
    }
  }

  // Only a file whose name is gone for good may be cut: a segment that is too short after a crash
  // would count as damage.
  private func remove(_ path: String, on files: some FileSystem) throws(FileFault) {
    let isSnapshot = path.hasPrefix(OnDiskFormat.snapshotDirectory + "/")
    let directory = isSnapshot ? OnDiskFormat.snapshotDirectory : OnDiskFormat.logDirectory
    let doomed = path + ".partial"
    var isRenamed = false
    do {
      try files.rename(path, to: doomed)
      isRenamed = true
    } catch {
      // This may be the second attempt.
      guard case .notFound = error else { throw error }
    }
    try files.syncDirectory(directory)
    // After a failed sync the next one promises nothing (fsync(2), NOTES), so the name may come
    // back after a crash, and the file must not be cut before. It is removed whole.
    if isRenamed { try? files.giveBackBlocks(of: doomed) }
    try files.discard(doomed)
    try files.syncDirectory(directory)
  }

  private func make(on files: some FileSystem, rest: (Int) -> Void) throws(FileFault) {
    let partial = OnDiskFormat.sparePath(number) + ".partial"
    try files.discard(partial)
    let file = try files.create(partial)
    do {
      try file.allocate(size, rest: rest)
      try file.sync()
      try files.rename(partial, to: OnDiskFormat.sparePath(number))
      try files.syncDirectory(OnDiskFormat.logDirectory)
    } catch {
      // The first fault is reported; the next start removes what is left.
      try? files.discard(partial)
      throw error
    }
  }
}
