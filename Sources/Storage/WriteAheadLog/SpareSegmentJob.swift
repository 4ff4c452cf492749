internal import BinaryCodec
internal import Determinism

/// A background job that preallocates a file for a future log segment (a spare), fills the reserve
/// file, or recycles or removes an obsolete file. A job syncs a directory or writes 64 MiB, which
/// is too slow for the thread that writes the log.
public struct SpareSegmentJob: Hashable, Sendable {
  enum FileOperation: Hashable, Sendable {
    case create
    case fillReserve
    /// Turns an obsolete segment into a spare, reusing its allocated blocks.
    case recycle(path: String)
    case remove(path: String)
  }

  let action: FileOperation
  let number: UInt64
  let size: Int

  /// Runs the job and makes its result durable. A failed job never leaves an incomplete spare
  /// segment, but a failed removal may leave its file in place.
  /// - Parameter rest: called with the length of each zero-filled chunk, so that the caller can
  ///   throttle.
  public func carryOut(
    on files: some FileSystem, rest: (Int) -> Void = { _ in }
  ) throws(FileSystemError) {
    switch action {
    case .create: try create(on: files, throttle: rest)
    case .fillReserve: try fillReserve(on: files, throttle: rest)
    case .recycle(let path): try recycle(path, on: files)
    case .remove(let path): try remove(path, on: files)
    }
  }

  // Uses random data, because zeros would reserve no space on compressing file systems such as ZFS
  // and btrfs. Writes the beginning last, because a start takes that as proof of a filled file.
  private func fillReserve(
    on files: some FileSystem, throttle: (Int) -> Void
  ) throws(FileSystemError) {
    let file = try files.open(OnDiskFormat.reserveFile)
    var random = SeededRandom(seed: UInt64(size))
    for start in stride(from: 0, to: size, by: Limits.reserveWriteSize).reversed() {
      var bytes = [UInt8](repeating: 0, count: min(Limits.reserveWriteSize, size - start))
      bytes.withUnsafeMutableBytes { buffer in
        for offset in stride(from: 0, to: buffer.count - 7, by: 8) {
          buffer.storeBytes(of: random.next(), toByteOffset: offset, as: UInt64.self)
        }
      }
      try file.writeThrough(bytes[...], at: start)
      throttle(bytes.count)
    }
    try file.sync()
    try files.syncDirectory("")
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

  // Removes an obsolete file by renaming, shrinking and then deleting it. The rename must be
  // durable first, because crash recovery would treat a shortened file with a segment's name as
  // corruption.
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
    // Shrink the file only if this attempt renamed it. If an earlier attempt renamed it, that
    // attempt's sync may have failed, so the rename may not be durable (fsync(2), NOTES). The file
    // is then deleted without shrinking.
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
