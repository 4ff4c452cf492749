internal import BinaryCodec
internal import Determinism
internal import KeyValueStore
internal import Logging
internal import RaftTypes
internal import Replica
internal import WriteAheadLog

/// Writes this node's snapshots from immutable views, slowly enough not to disturb the event loop
/// and the log's syncs. The last one, after both have ended, is written as fast as possible.
struct OwnSnapshots<Files: FileSystem & Sendable>: Sendable {
  let files: Files
  let storage: StorageWorker<Files>
  let mailbox: Mailbox
  let log: Logger

  /// How long the last snapshot may delay the end of the process; supervisors allow several times
  /// more.
  private static var lastPatience: TimeSpan { .seconds(5) }

  /// - Parameter isStopping: asked before each chunk; a half-written snapshot is given up then.
  func perform(_ descriptor: SnapshotDescriptor, _ view: StoreView, isStopping: () -> Bool) {
    BackgroundPriority.take()
    do throws(LogFault) {
      // Until it is finished, the log since the mark before it cannot be dropped.
      let file = try write(
        view, by: SnapshotWriter(files, descriptor), rest: Leisure.pacing(storage.growth),
        until: isStopping)
      guard let file else { return }
      storage.adopt(file, then: .snapshotWritten(descriptor, bytes: UInt64(file.size)))
    } catch {
      log.error(
        "could not write the snapshot at index \(descriptor.position.index.number): \(error)")
      if case .diskFull = error { storage.makeRoom() }
      mailbox.post([.snapshotFailed(descriptor.position)])
    }
  }

  /// Writes the snapshot of a node that has stopped. It is given up when it takes too long; the log
  /// has everything too.
  func performLast(_ descriptor: SnapshotDescriptor, _ view: StoreView) {
    let end = BootClock.now() + Self.lastPatience
    do throws(LogFault) {
      let writer = try SnapshotWriter(files, descriptor, isAlone: true)
      let file = try write(view, by: writer, rest: { _ in }, until: { BootClock.now() >= end })
      let index = descriptor.position.index.number
      log.info(
        file == nil
          ? "abandoned the shutdown snapshot; the next start replays the log instead"
          : "wrote the shutdown snapshot at \(index)")
    } catch {
      log.error("could not write the shutdown snapshot: \(error)")
    }
  }

  /// - Returns: nil when it was given up.
  private func write(
    _ view: StoreView, by writer: consuming SnapshotWriter<Files>,
    rest: (_ bytes: Int) -> Void, until isOver: () -> Bool
  ) throws(LogFault) -> SnapshotFile? {
    for chunk in SnapshotEncoder(view) {
      guard !isOver() else {
        writer.cancel()
        return nil
      }
      try writer.append(chunk[...])
      rest(chunk.count)
    }
    return try writer.finish()
  }
}
