internal import BinaryCodec
internal import Determinism
internal import KeyValueStore
internal import Logging
internal import ProcessSupport
internal import RaftTypes
internal import Replica
internal import WriteAheadLog

/// Writes this node's snapshots from immutable views, throttled so as not to delay the event loop
/// or log syncs. The shutdown snapshot is written at full speed.
struct LocalSnapshotWriter<Files: FileSystem & Sendable>: Sendable {
  let files: Files
  let storage: StorageWorker<Files>
  let mailbox: ReplicaMailbox
  let log: Logger

  /// How long the shutdown snapshot may delay process exit. Well below typical supervisor timeouts.
  private static var shutdownTimeout: TimeSpan { .seconds(5) }

  /// - Parameter isStopping: Checked before each chunk. If it returns true, the partial snapshot is
  ///   discarded.
  func perform(_ descriptor: SnapshotDescriptor, _ view: StoreView, isStopping: () -> Bool) {
    BackgroundThreadPriority.apply()
    do throws(LogError) {
      // The throttle skips its pauses when the log grows quickly, because the log cannot be
      // compacted until this snapshot is finished.
      let file = try write(
        view, by: SnapshotWriter(files, descriptor),
        pause: BackgroundThrottle.pacing(storage.growth),
        until: isStopping)
      guard let file else { return }
      storage.adopt(file, then: .snapshotWritten(descriptor, bytes: UInt64(file.size)))
    } catch {
      log.error(
        "could not write the snapshot at index \(descriptor.position.index.number): \(error)")
      if error.shortage != nil { storage.freeSpace() }
      mailbox.post([.snapshotFailed(descriptor.position, cause: error.shortage)])
    }
  }

  /// Writes the shutdown snapshot. Abandoning it on timeout is safe, because the log has all
  /// entries.
  func writeAtShutdown(_ descriptor: SnapshotDescriptor, _ view: StoreView) {
    let end = BootClock.now() + Self.shutdownTimeout
    do throws(LogError) {
      let writer = try SnapshotWriter(files, descriptor, isAlone: true)
      let file = try write(view, by: writer, pause: { _ in }, until: { BootClock.now() >= end })
      let index = descriptor.position.index.number
      log.info(
        file == nil
          ? "abandoned the shutdown snapshot; the next start replays the log instead"
          : "wrote the shutdown snapshot at \(index)")
    } catch {
      log.error("could not write the shutdown snapshot: \(error)")
    }
  }

  /// - Returns: Nil if the write was canceled.
  private func write(
    _ view: StoreView, by writer: consuming SnapshotWriter<Files>,
    pause: (_ bytes: Int) -> Void, until isCanceled: () -> Bool
  ) throws(LogError) -> SnapshotFile? {
    for chunk in SnapshotEncoder(view) {
      guard !isCanceled() else {
        writer.cancel()
        return nil
      }
      try writer.append(chunk[...])
      pause(chunk.count)
    }
    return try writer.finish()
  }
}
