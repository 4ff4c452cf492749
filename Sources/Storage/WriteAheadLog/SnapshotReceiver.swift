public import BinaryCodec
public import RaftTypes

/// Receives a snapshot file from the leader in chunks, resuming across connections and restarts.
/// The file gets its final name only after it is fully verified.
public struct SnapshotReceiver<Files: FileSystem> {
  private let files: Files
  private let file: Files.File
  private let path: String
  /// The snapshot being received.
  public let descriptor: SnapshotDescriptor
  /// Length of the whole file.
  public let size: Int
  /// The number of bytes received, which is also the offset of the next chunk.
  public private(set) var received: Int

  /// Starts or resumes receiving a snapshot. Partial files of other snapshots are removed, because
  /// a node receives one at a time.
  public init(
    _ files: Files, _ descriptor: SnapshotDescriptor, size: Int
  ) throws(LogError) {
    self.files = files
    self.descriptor = descriptor
    self.size = size
    path = SnapshotFileFormat.receivingPath(descriptor.position, size: size)
    do {
      for name in try files.list(OnDiskFormat.snapshotDirectory)
      where SnapshotFileFormat.receivingIndex(name: name) != nil {
        let other = OnDiskFormat.snapshotDirectory + "/" + name
        if other != path { try files.removeIfExists(other) }
      }
      if try files.exists(path) {
        file = try files.open(path)
        received = min(try file.size(), size)
      } else {
        file = try files.create(path)
        received = 0
      }
    } catch {
      throw LogError(error)
    }
  }

  /// Writes a chunk at `offset`. Duplicate bytes and chunks that would leave a gap are ignored.
  /// - Returns: the offset at which the sender should continue.
  @discardableResult
  public mutating func append(offset: Int, _ bytes: Bytes) throws(LogError) -> Int {
    guard offset >= 0, offset <= received, bytes.count <= size, offset <= size - bytes.count else {
      return received
    }
    let newBytes = bytes.dropFirst(received - offset)
    guard !newBytes.isEmpty else { return received }
    do {
      try file.write(newBytes, at: received)
    } catch {
      throw LogError(error)
    }
    let step = received / Limits.maxUnsyncedReceivedSnapshotBytes
    received += newBytes.count
    guard received / Limits.maxUnsyncedReceivedSnapshotBytes > step else { return received }
    do {
      try file.endStep()
    } catch {
      // As in `finish`, no later transfer may resume from a file whose sync failed.
      cancel()
      throw LogError(error)
    }
    return received
  }

  /// Syncs, verifies and durably renames the file. Pass the result to `WriteAheadLog.adopt`, then
  /// `reset` the log. Throws `.damaged` if the file is not the expected snapshot. If syncing or
  /// verification fails, the file is removed and the next transfer starts at 0.
  /// - Precondition: all bytes were received.
  public mutating func finish() throws(LogError) -> SnapshotFile {
    precondition(received == size, "SnapshotReceiver: \(received) of \(size) bytes of \(path)")
    let final = SnapshotFileFormat.path(descriptor.position)
    do {
      try file.sync()
    } catch {
      // After a failed sync, the kernel marks pages clean even though they never reached the disk,
      // so the file cannot be trusted. Remove it so that no later transfer resumes from it.
      cancel()
      throw LogError(error)
    }
    let finalSize: Int
    do throws(LogError) {
      var reader = try SnapshotReader(files, path: path)
      guard reader.descriptor == descriptor else {
        throw LogError.damaged(
          CorruptionReport(
            path: path, offset: 0,
            finding:
              "the file contains a different snapshot, taken at \(reader.descriptor.position)"))
      }
      // Repair as well as verify, because one of the two headers may already have been corrupt in
      // the sender's file.
      _ = try reader.verifyAndRepair()
      finalSize = try reader.currentSize()
    } catch {
      cancel()
      throw error
    }
    do {
      try files.rename(path, to: final)
      try files.syncDirectory(OnDiskFormat.snapshotDirectory)
    } catch {
      throw LogError(error)
    }
    return SnapshotFile(descriptor: descriptor, path: final, size: finalSize)
  }

  /// Cancels the transfer and removes the partial file.
  public mutating func cancel() {
    try? files.removeIfExists(path)
    received = 0
  }
}
